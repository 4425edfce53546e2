//! Notices: messages to a workspace by e-mail or to its URLs, and messages to other systems on `recadero.outcomes`.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::audit::AuditEntry;
use crate::ids::{EndpointId, EventId, WorkspaceId};

/// Why an event was dropped. Labels `recadero_events_dropped_total`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DropReason {
    /// The last attempt of its retry cycle failed.
    Retries,
    /// The backlog had more events than its limit.
    BacklogEvents,
    /// The backlog had more bytes than its limit, or was evicted under memory pressure.
    BacklogBytes,
    /// The event waited longer than the limit.
    BacklogAge,
    /// A user discarded the backlog.
    Discarded,
    /// The endpoint was deleted.
    EndpointDeleted,
}

impl DropReason {
    /// All values, in the order of the contract.
    pub const ALL: [Self; 6] = [
        Self::Retries,
        Self::BacklogEvents,
        Self::BacklogBytes,
        Self::BacklogAge,
        Self::Discarded,
        Self::EndpointDeleted,
    ];

    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Retries => "retries",
            Self::BacklogEvents => "backlog_events",
            Self::BacklogBytes => "backlog_bytes",
            Self::BacklogAge => "backlog_age",
            Self::Discarded => "discarded",
            Self::EndpointDeleted => "endpoint_deleted",
        }
    }

    /// Whether events that were dropped for this reason are kept for resending.
    pub fn is_resendable(self) -> bool {
        !matches!(self, Self::BacklogBytes | Self::EndpointDeleted)
    }

    /// Whether the owner has asked for the drop. Such events cause no warning, and are not restored.
    pub fn is_requested(self) -> bool {
        matches!(self, Self::Discarded | Self::EndpointDeleted)
    }

    /// Parses the name on the wire.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|reason| reason.as_str() == name)
    }

    /// Whether drops for this reason send a notice. Deleting an endpoint sends none for the events deleted with it.
    pub fn sends_notice(self) -> bool {
        self != Self::EndpointDeleted
    }
}

/// Why an endpoint is disabled.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DisableReason {
    /// The workspace exceeded its error quota.
    Quota,
    /// A user disabled it.
    Manual,
    /// The receiver responded with the status 410 (Gone).
    Gone,
    /// The endpoint is new, and its URL has not answered a challenge yet. There is no notice about it.
    Unverified,
    /// The last attempt of an event failed, and the endpoint holds such events.
    Exhausted,
}

impl DisableReason {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Quota => "quota",
            Self::Manual => "manual",
            Self::Gone => "gone",
            Self::Unverified => "unverified",
            Self::Exhausted => "exhausted",
        }
    }

    /// Whether an endpoint that is disabled for this reason can recover automatically.
    pub fn allows_recovery(self) -> bool {
        matches!(self, Self::Quota | Self::Exhausted)
    }

    /// Parses the name on the wire.
    pub fn parse(name: &str) -> Option<Self> {
        [Self::Quota, Self::Manual, Self::Gone, Self::Unverified, Self::Exhausted]
            .into_iter()
            .find(|reason| reason.as_str() == name)
    }
}

/// Why an endpoint was enabled again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum EnableReason {
    /// A user enabled it.
    Manual,
    /// An event was delivered to it, as a test of whether it has recovered.
    Recovered,
}

impl EnableReason {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Manual => "manual",
            Self::Recovered => "recovered",
        }
    }
}

/// What the owner of an endpoint is warned of.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum WarningReason {
    /// The workspace has used more than half of its error quota.
    Quota,
    /// The endpoint's client certificate expires soon.
    Certificate,
    /// The endpoint drops events although it is not disabled.
    Dropped,
    /// Dropped events will soon be deleted.
    Expiring,
    /// The endpoint is behind, and loses its oldest events if the memory of the store keeps growing.
    Behind,
}

impl WarningReason {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Quota => "quota",
            Self::Certificate => "certificate",
            Self::Dropped => "dropped",
            Self::Expiring => "expiring",
            Self::Behind => "behind",
        }
    }
}

/// How the id of a warning about evicted events begins. Its reason is [`WarningReason::Dropped`], which every release and
/// every program that watches for lost events knows.
pub const EVICTION_WARNING_PREFIX: &str = "evicted-";

/// What a notice is about. The names are the routing keys on `recadero.outcomes`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum NoticeKind {
    /// An endpoint was disabled.
    Disabled,
    /// An endpoint was enabled again.
    Enabled,
    /// Something needs the owner's attention; see [`WarningReason`].
    Warning,
    /// An event was dropped. Drops by a limit are combined into one notice per endpoint and minute.
    Dropped,
    /// The audit log has a new entry. The routing key also has the action.
    Audit,
}

impl NoticeKind {
    /// All values, in the order of the contract.
    pub const ALL: [Self; 5] = [Self::Disabled, Self::Enabled, Self::Warning, Self::Dropped, Self::Audit];

    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Disabled => "endpoint.disabled",
            Self::Enabled => "endpoint.enabled",
            Self::Warning => "endpoint.warning",
            Self::Dropped => "event.dropped",
            Self::Audit => "audit",
        }
    }

    /// Parses the name on the wire.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == name)
    }
}

/// A notification channel.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Channel {
    /// The topic exchange `recadero.outcomes`.
    Amqp,
    /// E-mail to the workspace.
    Mail,
    /// A message in Slack.
    Slack,
    /// A message in Microsoft Teams.
    Teams,
    /// Signed JSON for a program.
    Webhook,
}

impl Channel {
    /// All values.
    pub const ALL: [Self; 5] = [Self::Amqp, Self::Mail, Self::Slack, Self::Teams, Self::Webhook];

    /// The channels that lead to a URL of the workspace.
    pub const WITH_URL: [Self; 3] = [Self::Slack, Self::Teams, Self::Webhook];

    /// The label of `recadero_notices_total`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Amqp => "amqp",
            Self::Mail => "mail",
            Self::Slack => "slack",
            Self::Teams => "teams",
            Self::Webhook => "webhook",
        }
    }

    /// Parses the label.
    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|channel| channel.as_str() == name)
    }
}

impl fmt::Display for Channel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// A message to a workspace or to other systems. The store records it in the same step as its cause.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Notice {
    /// Stable across retries: the AMQP `message_id`, and the local part of the e-mail's `Message-ID`.
    pub id: String,
    /// What the notice is about.
    pub kind: NoticeKind,
    /// When it happened, in Unix milliseconds of the store's clock.
    pub at_ms: u64,
    /// The workspace of the endpoint. Empty if an audit entry belongs to none.
    pub workspace: WorkspaceId,
    /// The endpoint. Empty if an audit entry is about none.
    pub endpoint: EndpointId,
    /// The event, if the notice is about a single one.
    pub event: Option<EventId>,
    /// The [`DisableReason`], [`EnableReason`], [`WarningReason`], [`DropReason`] or audited action by name.
    pub reason: String,
    /// The number of events; for a warning about the quota, the number of failures. A warning that an endpoint drops
    /// events has none.
    pub count: Option<u64>,
    /// The new entry of the audit log.
    pub audit: Option<Box<AuditEntry>>,
}

impl Notice {
    /// A notice about a new entry of the audit log.
    pub fn of_audit(entry: AuditEntry, workspace: WorkspaceId, at_ms: u64) -> Self {
        Self {
            id: format!("audit-{}", entry.id),
            kind: NoticeKind::Audit,
            at_ms,
            workspace,
            endpoint: entry.endpoint.clone().unwrap_or_else(|| EndpointId::trusted("")),
            event: entry.event.clone(),
            reason: entry.action.as_str().to_owned(),
            count: None,
            audit: Some(Box::new(entry)),
        }
    }

    /// Whether this is the warning that a client certificate expires soon.
    pub fn is_about_certificate(&self) -> bool {
        self.kind == NoticeKind::Warning && self.reason == WarningReason::Certificate.as_str()
    }

    /// Whether this is the warning that events were evicted.
    pub fn is_about_eviction(&self) -> bool {
        self.kind == NoticeKind::Warning && self.id.starts_with(EVICTION_WARNING_PREFIX)
    }

    /// Whether this notice also goes to the owner of the endpoint: it is about something that the owner should know and has
    /// not done. Every notice goes to AMQP.
    pub fn is_for_owner(&self) -> bool {
        match self.kind {
            NoticeKind::Disabled | NoticeKind::Warning => true,
            NoticeKind::Enabled => self.reason == EnableReason::Recovered.as_str(),
            NoticeKind::Dropped | NoticeKind::Audit => false,
        }
    }
}
