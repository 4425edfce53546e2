//! Publishes notices to `recadero.outcomes`.

use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::reporting::audit::{Actor, ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::{Notice, NoticeKind, WarningCause};
use serde::Serialize;
use utoipa::ToSchema;

use crate::{NotificationChannel, SendFailure, SendResult};

/// Publishes notices with publisher confirms.
pub struct OutcomeChannel(pub Arc<dyn Publisher>);

#[async_trait]
impl NotificationChannel for OutcomeChannel {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let message = match &notice.audit {
            Some(entry) => OutgoingMessage::outcome(&routing_key(entry.action), &notice.id, audit_body(notice, entry)),
            None => OutgoingMessage::outcome(notice.kind.as_str(), &notice.id, body(notice)),
        };
        let result = self.0.publish(vec![message]).await;
        result.map(|()| SendResult::Sent).map_err(|error| SendFailure::ChannelUnavailable(error.to_string()))
    }
}

/// What happened to an endpoint or to its events.
// The fields and their order are those of the contract.
#[derive(Serialize, ToSchema)]
pub struct Outcome<'a> {
    /// The kind of message, which is also its routing key.
    #[serde(rename = "type")]
    kind: &'a str,
    /// When it happened, RFC 3339.
    #[schema(format = DateTime)]
    at: String,
    /// The workspace that the endpoint belongs to.
    workspace: &'a str,
    /// The id of the endpoint.
    endpoint: &'a str,
    /// The id of the event, if the message is about a single one.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<&'a str>,
    /// Why an endpoint was disabled (`quota`, `manual`, `gone` or `exhausted`) or enabled (`manual` or `recovered`), what its
    /// owner is warned of, or why events were dropped.
    reason: &'a str,
    /// What has caused a warning. For the reason `dropped`, it is `drops`, `full`, `lost`, `evicted` or `swallowed`. For `behind`,
    /// it is `delayed`, `filling`, `waiting` or `behind`. For `expiring`, it is `aging` if the events still wait. Other reasons are their own cause.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    cause: Option<&'a str>,
    /// The number of dropped events. For the warning `quota`, that of failed attempts; for `behind`, that of waiting events.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    count: Option<u64>,
}

/// A new entry of the audit log.
#[derive(Serialize, ToSchema)]
pub struct AuditMessage<'a> {
    /// `audit.` and the action, which is also the routing key.
    #[serde(rename = "type")]
    kind: &'a str,
    /// Identifies the entry.
    id: &'a str,
    /// When it was recorded, RFC 3339.
    #[schema(format = DateTime)]
    at: String,
    /// Who or what did it.
    #[schema(inline)]
    actor: AuditActor<'a>,
    /// The workspace. It is missing if the entry belongs to none.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    workspace: Option<&'a str>,
    /// The endpoint that it was done to.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint: Option<&'a str>,
    /// The event that it was done to.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<&'a str>,
    /// The names of the fields that were changed.
    #[schema(required = false)]
    #[serde(skip_serializing_if = "<[String]>::is_empty")]
    fields: &'a [String],
    /// The name of the token that was created.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<&'a str>,
}

/// Who or what did something.
#[derive(Serialize, ToSchema)]
struct AuditActor<'a> {
    /// `admin`, `staff` or `workspace` for the holder of such a token. `quota`, `gone`, `exhausted` or `recovery` for an
    /// automatic change. `recipient` for the owner of an e-mail address.
    kind: &'a str,
    /// The name of the workspace token or staff token.
    #[schema(nullable = false)]
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<&'a str>,
    /// Whether it was done in the console.
    console: bool,
}

/// The routing key of a new entry of the audit log.
pub fn routing_key(action: AuditAction) -> String {
    format!("{}.{}", NoticeKind::Audit.as_str(), action.as_str())
}

fn audit_body(notice: &Notice, entry: &AuditEntry) -> Bytes {
    let message = AuditMessage {
        kind: &routing_key(entry.action),
        id: &entry.id,
        at: recadero_core::process::clock::rfc3339(notice.at_ms),
        actor: AuditActor {
            kind: entry.actor.kind.as_str(),
            token: entry.actor.token.as_deref(),
            console: entry.actor.console,
        },
        workspace: Some(notice.workspace.as_str()).filter(|workspace| !workspace.is_empty()),
        endpoint: entry.endpoint.as_ref().map(EndpointId::as_str),
        event: entry.event.as_ref().map(EventId::as_str),
        fields: &entry.fields,
        token: entry.token.as_deref(),
    };
    serde_json::to_vec(&message).expect("strings and Booleans are always JSON").into()
}

/// An example of a message about the audit log, for the AsyncAPI document.
pub fn example_audit_message() -> Bytes {
    let entry = AuditEntry {
        id: "0b0e6c1f0f0d4c5f9d7a3f0a1e5b2c44".to_owned(),
        actor: Actor { kind: ActorKind::Workspace, token: Some("CRM".to_owned()), console: false },
        action: AuditAction::EndpointChanged,
        endpoint: Some(EndpointId::trusted("ep_4f0c6a")),
        event: None,
        fields: vec!["url".to_owned()],
        token: None,
    };
    let notice = Notice::of_audit(entry.clone(), WorkspaceId::trusted("acme"), 1_726_740_558_441);
    audit_body(&notice, &entry)
}

/// An example message of a kind, for the AsyncAPI document.
pub fn example_message(kind: NoticeKind, reason: &str) -> Bytes {
    let event = (kind == NoticeKind::Dropped).then(|| EventId::trusted("0198f1d2-0000-7000-8000-000000000007"));
    body(&Notice {
        id: "sample".to_owned(),
        kind,
        at_ms: 1_726_740_558_441,
        workspace: WorkspaceId::trusted("acme"),
        endpoint: EndpointId::trusted("ep_4f0c6a"),
        event,
        reason: reason.to_owned(),
        cause: (kind == NoticeKind::Warning).then_some(WarningCause::Quota),
        count: (kind == NoticeKind::Warning).then_some(16),
        audit: None,
    })
}

/// The message about a notice.
pub(super) fn body(notice: &Notice) -> Bytes {
    let outcome = Outcome {
        kind: notice.kind.as_str(),
        at: recadero_core::process::clock::rfc3339(notice.at_ms),
        workspace: notice.workspace.as_str(),
        endpoint: notice.endpoint.as_str(),
        event: notice.event.as_ref().map(|event| event.as_str()),
        reason: &notice.reason,
        cause: notice.cause.map(WarningCause::as_str),
        count: notice.count,
    };
    serde_json::to_vec(&outcome).expect("strings and numbers are always JSON").into()
}
