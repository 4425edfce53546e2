//! The JSON representation of an endpoint.

use std::collections::BTreeMap;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventType, WorkspaceId};
use recadero_core::process::clock::rfc3339;
use recadero_core::report::Report;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::routing::conditions::Conditions;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::records::{Config, Endpoint};
use recadero_history::Depth;
use serde::Serialize;
use utoipa::ToSchema;

use super::Enabled;
use super::export::Export;
use super::health::HealthView;
use super::lost::LostView;
use super::report::ReportView;
use crate::document::schemas;
use crate::history::attempts::AttemptView;
use crate::request::conditional::Tagged;
use crate::setup::batch::BatchView;
use crate::setup::client_certificate::CertificateView;
use crate::setup::rate::RateView;
use crate::setup::receiver_auth::AuthView;
use crate::{Caller, Service, UrlAccess};

/// An endpoint.
#[derive(Serialize, ToSchema)]
#[schema(as = Endpoint)]
pub struct EndpointView {
    /// The id of the endpoint, `ep_…`.
    #[schema(value_type = String)]
    id: EndpointId,
    /// Your own id of the endpoint. Left out if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    external_id: Option<String>,
    /// The URL that events are delivered to. Without the scope `endpoints:write`, it is masked after the host: `https://host/…`.
    url: String,
    /// `json` if the endpoint gets events as they are, or the chat service for which it gets messages: `slack`, `teams` or
    /// `discord`.
    #[schema(required = false)]
    format: &'static str,
    /// The language of chat messages. Left out if the endpoint has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    locale: Option<String>,
    /// The event types that are delivered. `*` stands for all of them.
    #[schema(value_type = Vec<String>)]
    events: Vec<EventType>,
    /// Conditions on the content of events, by event type.
    #[schema(schema_with = schemas::conditions)]
    conditions: Conditions,
    /// A description for display.
    description: String,
    /// Your own texts, by name. They are never sent to the receiver.
    #[schema(required = false)]
    metadata: BTreeMap<String, String>,
    /// The number of lanes: how many events can be delivered at the same time. With more than one lane, events are only
    /// in order for each contact.
    lanes: u16,
    /// The names of the custom headers. Their values are secret.
    headers: Vec<String>,
    /// How Recadero authenticates itself to the receiver, without secrets. Null if it does not.
    auth: Option<AuthView>,
    /// The certificate that the receiver gets if it asks for one, without its private key. Null if there is none.
    client_certificate: Option<CertificateView>,
    /// Whether events are also signed with Ed25519.
    ed25519: bool,
    /// The highest rate at which events are sent. Null if the rate of the workspace or the chat service applies.
    rate: Option<RateView>,
    /// The limits of batches. Null if each event has a request of its own.
    batch: Option<BatchView>,
    /// Whether the endpoint may be enabled automatically after too many failed attempts have disabled it.
    recover: bool,
    /// Whether `recover` is on for new endpoints by default. Absent if it is not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    recover_by_default: bool,
    /// What follows when the last attempt of an event has failed: `drop` drops the event, and `hold` keeps it and disables
    /// the endpoint.
    #[schema(value_type = String)]
    on_exhausted: OnExhausted,
    /// Whether `on_exhausted` is the operator's default, because the endpoint has no rule of its own.
    on_exhausted_is_default: bool,
    /// The statuses that count as delivered. Left out if the endpoint has no rule of its own.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(schema_with = schemas::success, required = false)]
    success: Option<SuccessRule>,
    /// The time limit of an attempt in seconds. Left out if the operator's default applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    timeout_seconds: Option<u32>,
    /// `enabled`, `disabled`, or `paused` if the workspace's plan does not include webhooks.
    #[schema(value_type = String)]
    status: EndpointStatus,
    /// Why and since when the endpoint is disabled. Null if it is not.
    disabled: Option<DisabledView>,
    /// How the endpoint is doing, and what to do about it. The console and the e-mails say the same.
    #[schema(required = false)]
    report: ReportView,
    /// What delays the events of the endpoint, if anything does.
    pub(super) health: HealthView,
    /// The events that are waiting for the endpoint.
    backlog: BacklogView,
    /// The events that were dropped and can still be resent.
    dropped: DroppedView,
    /// The events that were lost in an outage. It is only returned when one endpoint is retrieved, and for seven days
    /// after the last loss. It includes events that were evicted or have expired from the dropped list, but not those
    /// that were skipped, discarded or erased. A new count begins after the endpoint is enabled again, or after a day
    /// without a loss.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) lost: Option<LostView>,
    /// The newest attempt. Skipped events and test events do not count.
    last_attempt: Option<AttemptView>,
    /// When the endpoint was created.
    #[schema(format = DateTime)]
    created_at: String,
    /// When the endpoint was last changed.
    #[schema(format = DateTime)]
    updated_at: String,
    /// Until when older secrets stay active after a rotation. Null if only the newest secret is active.
    #[schema(format = DateTime)]
    secret_overlap_until: Option<String>,
    /// The signing secret: `whsec_…`, or the text that was imported. It is only returned when the endpoint is created, and
    /// when the secret is rotated or revealed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    secret: Option<String>,
    /// What another installation needs as well. It is only returned when the secret is revealed with `export`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) export: Option<Export>,
    /// Why the URL could not be verified. It is only returned when the endpoint is created.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub(super) verification_error: Option<String>,
    /// What was saved but is probably a mistake, such as a condition on a path that events are not known to have. It is
    /// only returned when the endpoint is created, updated or enabled, and only if there is a warning.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    warnings: Vec<String>,
    /// How many dropped events wait again. It is only returned when the endpoint is enabled with the backlog `all`, which is
    /// the default. So are `left` and `gone`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    restored: Option<u64>,
    /// How many events were removed because another sender has delivered them. Only in the response to `enable` with `after`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    removed: Option<u64>,
    /// How many dropped events were not restored, and can be resent: they are older than a delivered event, were discarded,
    /// or do not fit the backlog.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    left: Option<u64>,
    /// How many dropped events could not be restored because they are no longer stored. If it is not 0, the receiver's
    /// stream has a gap. It returns to 0 once a newer event has been delivered.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    gone: Option<u64>,
}

/// Why and since when an endpoint is disabled.
#[derive(Serialize, ToSchema)]
#[schema(as = Disabled)]
struct DisabledView {
    /// `quota` if there were too many failed attempts, `gone` if the receiver answered with the status 410 (Gone)
    /// or a chat service has closed the channel,
    /// `exhausted` if an event is held after its last attempt, `unverified` if the receiver has not confirmed the URL yet, or
    /// `manual`.
    #[schema(value_type = String)]
    reason: DisableReason,
    /// When the endpoint was disabled.
    #[schema(format = DateTime)]
    at: String,
}

/// The events that are waiting for an endpoint.
#[derive(Serialize, ToSchema)]
#[schema(as = Backlog)]
struct BacklogView {
    /// The number of events, including those whose delivery is in progress.
    events: u64,
    /// How many of them wait in the archive. They return to the queue by themselves, in order.
    archived: u64,
    /// When the oldest event was received.
    #[schema(format = DateTime)]
    oldest_at: Option<String>,
}

/// The events of an endpoint that were dropped and can still be resent.
#[derive(Serialize, ToSchema)]
#[schema(as = DroppedSummary)]
struct DroppedView {
    /// The number of events.
    events: u64,
    /// When the first of them was dropped.
    #[schema(format = DateTime)]
    oldest_at: Option<String>,
    /// When that event is deleted.
    #[schema(format = DateTime)]
    expires_at: Option<String>,
}

impl EndpointView {
    /// Shows an endpoint without its secret.
    pub fn of(endpoint: Endpoint, report: &Report, service: &Service, caller: &Caller) -> Self {
        let now_ms = service.now_ms();
        let status = endpoint.status();
        let health = HealthView::of(report);
        let report = ReportView::of(report, &endpoint.config, &service.policy);
        let overlap_until_ms = endpoint.config.secrets.overlap_until_ms(now_ms);
        let last_attempt =
            endpoint.last_attempt.map(|attempt| AttemptView::new(attempt, &endpoint.config, &service.policy, caller));
        #[rustfmt::skip]
        let Config {
            external_id, url, events, conditions, description, lanes, headers, auth, client_certificate, signing_key, rate,
            batch, recover, on_exhausted, success, timeout_seconds, format, locale, metadata, created_ms, updated_ms,
            // These are secret or internal.
            version: _, past_urls: _, secrets: _, starts_disabled: _, has_restored_id: _, chat_until_version: _,
            unverified: _, contact_key: _, unmasked: _,
        } = endpoint.config;
        Self {
            id: endpoint.id,
            external_id,
            success,
            timeout_seconds,
            url,
            format: format.as_str(),
            locale,
            events,
            conditions,
            description,
            metadata,
            lanes,
            headers: headers.into_iter().map(|(name, _)| name).collect(),
            auth: auth.map(AuthView::from),
            client_certificate: client_certificate.map(CertificateView::from),
            ed25519: signing_key.is_some(),
            rate: rate.map(RateView::from),
            batch: batch.map(BatchView::from),
            recover,
            recover_by_default: service.policy.recover_by_default,
            on_exhausted: endpoint.on_exhausted,
            on_exhausted_is_default: on_exhausted.is_none(),
            status,
            disabled: endpoint
                .disabled
                .map(|disabled| DisabledView { reason: disabled.reason, at: rfc3339(disabled.at_ms) }),
            report,
            health,
            backlog: BacklogView {
                events: endpoint.backlog_events,
                archived: endpoint.spill.map_or(0, |spill| spill.events),
                oldest_at: endpoint.oldest_ms.map(rfc3339),
            },
            dropped: DroppedView {
                events: endpoint.dropped.events,
                oldest_at: endpoint.dropped.oldest_ms.map(rfc3339),
                expires_at: endpoint.dropped.expires_ms.map(rfc3339),
            },
            last_attempt,
            created_at: rfc3339(created_ms),
            updated_at: rfc3339(updated_ms),
            secret_overlap_until: overlap_until_ms.map(rfc3339),
            lost: None,
            secret: None,
            export: None,
            verification_error: None,
            warnings: Vec::new(),
            restored: None,
            removed: None,
            left: None,
            gone: None,
        }
    }

    /// Adds what became of the dropped events when the endpoint was enabled.
    pub(super) fn add_restoration(&mut self, enabled: Enabled) {
        (self.restored, self.left, self.gone) = (Some(enabled.restored), Some(enabled.left), Some(enabled.gone));
    }

    /// Tells whoever has asked for a discard that there was none.
    pub(super) fn warn_of_kept_backlog(&mut self) {
        self.warnings.push("the endpoint was enabled already, so this request has discarded nothing".to_owned());
    }

    /// Adds how many events a handover has removed.
    pub(super) fn add_handover(&mut self, removed: u64) {
        self.removed = Some(removed);
    }

    /// Adds the warnings for whoever has saved the endpoint.
    pub(super) fn add_warnings(&mut self, types: &EventTypes, of_import: Vec<String>) {
        self.warnings.extend(of_import);
        self.warnings.extend(crate::request::fields::warnings(types, &self.events, &self.conditions));
    }

    /// Shows an endpoint with its newest secret, and with the `ETag` of its version.
    pub async fn with_secret(
        workspace: &WorkspaceId,
        endpoint: Endpoint,
        service: &Service,
        caller: &Caller,
    ) -> Tagged<Self> {
        let secret = endpoint.config.secrets.newest().map(|secret| secret.text.clone());
        let mut view = Self::tagged(workspace, endpoint, service, caller).await;
        view.body.secret = secret;
        view
    }

    /// Shows an endpoint with the `ETag` of its version.
    pub async fn tagged(
        workspace: &WorkspaceId,
        endpoint: Endpoint,
        service: &Service,
        caller: &Caller,
    ) -> Tagged<Self> {
        let report = service.report(UrlAccess::MASKED, workspace, &endpoint, Depth::List).await;
        Tagged { version: endpoint.config.version, body: Self::of(endpoint, &report, service, caller) }
    }
}
