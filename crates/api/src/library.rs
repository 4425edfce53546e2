//! [`Api`]: what a program passes in to serve the API, with the methods that the library promises.
//!
//! Programs build it with a struct literal, so it can neither hide the store nor hold a limiter. [`Service`] does both.
//! The list of methods is closed: a new operation is a method of `Service` only.

use std::ops::Range;
use std::sync::Arc;

use axum::http::HeaderMap;
use bytes::Bytes;
use recadero_core::clock::Clock;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::publisher::Publisher;
use recadero_core::rejects::{RejectedMessages, Summary};
use recadero_core::reporting::notice::{Channel, DropReason};
use recadero_core::routing::conditions::Pattern;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::{OnExhausted, Policy};
use recadero_core::store::Store;
use recadero_core::store::audit::AuditRow;
use recadero_core::store::condition_counts::ConditionCounts;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, Config, Endpoint, HourStats, Unblock, Workspace};
use recadero_core::store::replays::{Replay, ReplayFilter, ResendableEvent};
use recadero_core::store::seek::Seek;
use recadero_core::webhook::Sender;
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::notice_post::PostFailure;
use recadero_core::webhook::sign::Diagnosis;
use url::Url;

use crate::console::console_page::ConsolePage;
use crate::console::demo;
use crate::endpoints::create::Create;
use crate::endpoints::matching::TriedEvent;
use crate::endpoints::update::{Parsed, Patch};
use crate::endpoints::{Backlog, Enabled};
use crate::history::attempts::Filter;
use crate::history::dropped::DroppedFilter;
use crate::intake::publish::PublishLimiter;
use crate::intake::rejected::Replayed;
use crate::request::conditional::IfMatch;
use crate::request::idempotency::{ClaimedId, IdempotencyKey};
use crate::request::path::EventPath;
use crate::setup::sample::EditedSample;
use crate::workspace::audit_log::AuditFilter;
use crate::workspace::erasure::{Cursor, ErasureReceipt};
use crate::workspace::notices::NoticeUrlView;
use crate::{AdminTokens, Caller, ConsoleOptions, Grant, Problem, Service, SignedGrant, UrlAccess, WorkspaceTokens};

/// The parts from which the API and the console are served.
///
/// Its methods run single operations on behalf of the program itself. Unlike a request, such a call is not checked for
/// access, not recorded in the audit log and not counted against the limits of a workspace.
#[derive(Clone)]
pub struct Api {
    /// Stores workspaces, endpoints, events and attempts.
    pub store: Arc<dyn Store>,
    /// Sends test events to endpoints.
    pub sender: Arc<dyn Sender>,
    /// Publishes events to RabbitMQ.
    pub publisher: Arc<dyn Publisher>,
    /// Lists and replays rejected messages.
    pub rejected_messages: Arc<dyn RejectedMessages>,
    /// The exchange that events are published to.
    pub exchange: String,
    /// The plans that include webhooks, the limits and the error quota.
    pub policy: Policy,
    /// The event types that an endpoint can subscribe to.
    pub event_types: EventTypes,
    /// The largest event, in bytes.
    pub event_bytes_max: usize,
    /// Checks the URLs of endpoints.
    pub guard: Guard,
    /// The tokens that give access to everything.
    pub admin_tokens: AdminTokens,
    /// Signs and verifies workspace tokens.
    pub tokens: WorkspaceTokens,
    /// The base of links to the console. If it is `None`, the links are relative.
    pub public_url: Option<Url>,
    /// How the console looks, and which sites may embed it.
    pub console: Arc<ConsoleOptions>,
    /// The demo that the API belongs to, in `recadero dev`.
    pub demo: Option<Arc<dyn demo::Demo>>,
    /// Gives the time for timestamps, expiry and rate limits.
    pub clock: Clock,
    /// Receives an event for each change that a user makes.
    pub telemetry: Telemetry,
}

impl Api {
    /// Returns an endpoint, or the error `not_found`.
    pub async fn endpoint(&self, workspace: &WorkspaceId, id: &EndpointId) -> Result<Endpoint, Problem> {
        Service::new(self).endpoint_for(UrlAccess::WHOLE, workspace, id).await
    }

    /// At most `limit` endpoints of a workspace at a position in the list, which is in the order of their creation.
    pub async fn endpoints_at(
        &self,
        workspace: &WorkspaceId,
        seek: &Seek<(u64, EndpointId)>,
        limit: usize,
    ) -> Result<Vec<Endpoint>, Problem> {
        Service::new(self).endpoints_at(UrlAccess::WHOLE, workspace, seek, limit).await
    }

    /// Reads endpoints and keeps their order. Deleted and repeated ones are left out.
    pub async fn read_endpoints(
        &self,
        wanted: &[(WorkspaceId, EndpointId)],
    ) -> Result<Vec<(WorkspaceId, Endpoint)>, Problem> {
        let service = Service::new(self);
        let omissions = service.omissions();
        let endpoints = service.readable_endpoints(UrlAccess::WHOLE, wanted, &omissions).await;
        Ok(omissions.finish(endpoints).require_complete()?)
    }
}

/// Gives [`Api`] methods that call those of [`Service`] with the same names.
macro_rules! from_service {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?;)*) => {
        impl Api {$(
            #[doc = concat!("Calls [`Service::", stringify!($name), "`].")]
            pub fn $name(&self, $($argument: $kind),*) $(-> $result)? {
                Service::new(self).$name($($argument),*)
            }
        )*}
    };
    ($(async fn $name:ident($($argument:ident: $kind:ty),*) $(-> $result:ty)?;)*) => {
        impl Api {$(
            #[doc = concat!("Calls [`Service::", stringify!($name), "`].")]
            pub async fn $name(&self, $($argument: $kind),*) $(-> $result)? {
                Service::new(self).$name($($argument),*).await
            }
        )*}
    };
}

from_service! {
    fn caller(token: &str) -> Option<Caller>;
    fn now_ms() -> u64;
    fn new_config(create: Create) -> Result<Config, Problem>;
    fn report_dropped(workspace: &WorkspaceId, endpoint: &EndpointId, reason: DropReason, count: u64);
    fn parse_patch(patch: &Patch) -> Result<Parsed, Problem>;
    fn require_format(format: u64, field: &str, what: &str) -> Result<(), Problem>;
    fn default_on_exhausted() -> OnExhausted;
    fn is_code_authentic(code: &str) -> bool;
}

from_service! {
    async fn attempts(
        workspace: &WorkspaceId, endpoint: &EndpointId, filter: &Filter<'_>, before: Option<u64>, limit: usize
    ) -> Result<Vec<Attempt>, Problem>;
    async fn record_sign_in(caller: &Caller);
    async fn audit_log(workspace: Option<&WorkspaceId>, filter: &AuditFilter, seek: Seek<u64>, limit: usize)
        -> Result<Vec<AuditRow>, Problem>;
    async fn dropped(
        workspace: &WorkspaceId, endpoint: &EndpointId, filter: &DroppedFilter<'_>, after: u64, limit: usize
    ) -> Result<Vec<ResendableEvent>, Problem>;
    async fn recover(workspace: &WorkspaceId, endpoint: &EndpointId, span_ms: Range<u64>) -> Result<u64, Problem>;
    async fn resend_dropped(workspace: &WorkspaceId, endpoint: &EndpointId, events: &[EventId]) -> Result<u64, Problem>;
    async fn create_endpoint(workspace: &WorkspaceId, key: &IdempotencyKey, create: Create)
        -> Result<(Endpoint, Option<Problem>), Problem>;
    async fn try_condition(
        workspace: &WorkspaceId, endpoint: Option<&EndpointId>, event_type: &EventType, pattern: Option<&Pattern>
    ) -> Result<Vec<TriedEvent>, Problem>;
    async fn rotate_secret(workspace: &WorkspaceId, id: &EndpointId, known: &IfMatch, overlap_hours: u16)
        -> Result<Endpoint, Problem>;
    async fn finish_secret_rotation(workspace: &WorkspaceId, id: &EndpointId, known: &IfMatch)
        -> Result<Endpoint, Problem>;
    async fn enable_endpoint(workspace: &WorkspaceId, endpoint: &EndpointId, discard: bool) -> Result<u64, Problem>;
    async fn enable_endpoint_with(workspace: &WorkspaceId, endpoint: &EndpointId, backlog: Backlog)
        -> Result<Enabled, Problem>;
    async fn enable_endpoint_after(workspace: &WorkspaceId, endpoint: &EndpointId, after: &EventId)
        -> Result<u64, Problem>;
    async fn restorable_events(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<u64, Problem>;
    async fn disable_endpoint(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<(), Problem>;
    async fn delete_endpoint(workspace: &WorkspaceId, endpoint: &EndpointId, known: &IfMatch) -> Result<u64, Problem>;
    async fn erase_contact(workspace: &WorkspaceId, contact: &str, from: Option<Cursor>, steps_max: usize)
        -> Result<ErasureReceipt, Problem>;
    async fn require_event_types(workspace: &WorkspaceId, endpoint: Option<&EndpointId>, subscribed: &[EventType])
        -> Result<(), Problem>;
    async fn plan(workspace: &WorkspaceId) -> Result<String, Problem>;
    async fn event(workspace: &WorkspaceId, endpoint: &EndpointId, event: &EventId)
        -> Result<Option<(Option<LocatedEvent>, Vec<Attempt>)>, Problem>;
    async fn resend_event(workspace: &WorkspaceId, endpoint: &EndpointId, event: EventId) -> Result<(), Problem>;
    async fn unblock(at: &EventPath, how: Unblock) -> Result<(), Problem>;
    async fn claim_id(workspace: &WorkspaceId, key: &IdempotencyKey, request: &str) -> Result<ClaimedId, Problem>;
    async fn release_id(claimed: &ClaimedId) -> Result<(), Problem>;
    async fn notice_urls(workspace: &WorkspaceId) -> Result<Vec<NoticeUrlView>, Problem>;
    async fn set_notice_url(workspace: &WorkspaceId, channel: Channel, url: &str) -> Result<NoticeUrlView, Problem>;
    async fn remove_notice_url(workspace: &WorkspaceId, channel: Channel) -> Result<(), Problem>;
    async fn send_test_notice(workspace: &WorkspaceId, channel: Channel) -> Result<Result<u16, PostFailure>, Problem>;
    async fn publish(
        limiter: &PublishLimiter, workspace: &WorkspaceId, body: Bytes,
        content_encoding: Option<&str>, id: Option<EventId>, traceparent: Option<&str>
    ) -> Result<EventId, Problem>;
    async fn list_rejected(skip: usize, limit: usize) -> Result<Vec<Summary>, Problem>;
    async fn replay(id: Option<&str>) -> Result<Replayed, Problem>;
    async fn start_replay(workspace: &WorkspaceId, endpoint: &EndpointId, key: &IdempotencyKey, filter: ReplayFilter)
        -> Result<Replay, Problem>;
    async fn cancel_replay(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Replay, Problem>;
    async fn last_replay(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Replay, Problem>;
    async fn count_resendable(workspace: &WorkspaceId, endpoint: &EndpointId, filter: &ReplayFilter)
        -> Result<(u64, u64), Problem>;
    async fn send_test_event(
        workspace: &WorkspaceId, id: &EndpointId, event_type: &str, edited: Option<EditedSample<'_>>
    ) -> Result<(QueuedEvent, Attempt), Problem>;
    async fn create_code(grant: &Grant) -> Result<Option<String>, Problem>;
    async fn redeem_code(code: &str) -> Result<Option<SignedGrant>, Problem>;
    async fn take_page_of_code(code: &str, workspace: &WorkspaceId) -> Result<Option<ConsolePage>, Problem>;
    async fn peek_code(code: &str) -> Result<Option<SignedGrant>, Problem>;
    async fn condition_counts(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<ConditionCounts, Problem>;
    async fn hours(workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>, Problem>;
    async fn is_revoked(grant: &Grant) -> Result<bool, Problem>;
    async fn refresh_token_generation(workspace: &WorkspaceId);
    async fn revoke_tokens(workspace: &WorkspaceId) -> Result<(), Problem>;
    async fn diagnose_signatures(
        workspace: &WorkspaceId, id: &EndpointId, headers: HeaderMap, body: Bytes, received_ms: u64
    ) -> Result<Diagnosis, Problem>;
    async fn existing_workspace(workspace: &WorkspaceId) -> Result<Workspace, Problem>;
    async fn set_workspace_rate(workspace: &WorkspaceId, rate: Option<Rate>) -> Result<(), Problem>;
    async fn require_plan(workspace: &WorkspaceId) -> Result<(), Problem>;
}
