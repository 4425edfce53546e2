//! Records who did what, for the API and the console.
//!
//! - [`record`] runs every operation, and adds the entry that [`operations`](crate::access::operations) names. The handler only
//!   contributes what the request does not tell, such as the fields that have changed.
//! - The entry follows the change, so it exists only if something was done. If the client disconnects or the store fails
//!   in between, the change may have happened, so there is an entry as well.
//! - An entry that the store does not accept is written to the process's log, and the request succeeds: the change has
//!   happened.
//!
//! Publishing leaves no entry, and neither does a request that is refused or changes nothing. Listing or searching
//! payloads in the event log leaves a `payload_read` entry without the event or the search term. A process writes one
//! such entry per token name in ten minutes.
//!
//! Rejected: an entry in the same step as each change. Every operation of the store would have to know who asks.

use std::sync::Arc;

use axum::extract::{FromRequestParts, RawPathParams, Request};
use axum::middleware::Next;
use axum::response::Response;
use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::reporting::audit::{Actor, ActorKind, AuditAction, AuditEntry};
use recadero_core::store::records::{Config, Workspace};
use tokio::runtime::Handle;
use uuid::Uuid;

use crate::access::auth::Proof;
use crate::access::operations::Operation;
use crate::request::segment;
use crate::{Caller, Code, Problem, Service};

tokio::task_local! {
    static DETAILS: Arc<Mutex<Details>>;
}

/// What a handler knows about its operation.
#[derive(Default)]
pub struct Details {
    /// The endpoint, if it is new.
    pub endpoint: Option<EndpointId>,
    /// The event, if the request's body names it.
    pub event: Option<EventId>,
    /// The fields that were changed.
    pub fields: Vec<&'static str>,
    /// Whether credentials go to another origin. The entry names this among the fields.
    pub moves_credentials: bool,
    /// The name of a token that is created or revoked.
    pub token: Option<String>,
    /// Whether nothing was done, for example because the user has to confirm first.
    pub is_void: bool,
    /// What else was done to the endpoint. It gets an entry of its own.
    pub further_action: Option<AuditAction>,
}

/// Adds details to the entry of the current operation.
pub fn describe(change: impl FnOnce(&mut Details)) {
    // Tests call some operations without a request.
    let _ = DETAILS.try_with(|details| change(&mut details.lock()));
}

/// Says that the current operation has not done anything, so it needs no entry.
pub fn describe_void() {
    describe(|details| details.is_void = true);
}

/// Adds the keys that an import has replaced. A rotation has an action of its own instead.
pub(crate) fn describe_imported_keys(before: &Config, after: &Config) {
    let has_other_key = after.signing_key.is_some() && before.signing_key != after.signing_key;
    describe(|details| {
        details.fields.extend((before.secrets != after.secrets).then_some("secret"));
        details.fields.extend(has_other_key.then_some("ed25519_key"));
    });
}

/// Describes a change of a workspace's settings.
pub fn describe_workspace_change(before: &Workspace, after: &Workspace) {
    describe_fields([
        ("plan", before.plan != after.plan),
        ("name", before.name != after.name),
        ("notify", before.notify != after.notify),
        ("locale", before.locale != after.locale),
        ("rate", before.rate != after.rate),
        ("keep_payloads", before.retention.deletes_payloads != after.retention.deletes_payloads),
        ("log_days", before.retention.log_days != after.retention.log_days),
    ]);
}

/// Names those of the fields that are marked.
pub(crate) fn describe_fields<const COUNT: usize>(fields: [(&'static str, bool); COUNT]) {
    let changed = fields.into_iter().filter_map(|(field, has_changed)| has_changed.then_some(field)).collect();
    describe(|details| details.fields = changed);
}

/// Runs an operation and records it.
pub async fn record(
    service: &Arc<Service>,
    operation: &Operation,
    caller: &Caller,
    console: bool,
    request: Request,
    next: Next,
) -> Response {
    let Some(action) = operation.action else { return next.run(request).await };
    let (mut parts, body) = request.into_parts();
    let params = RawPathParams::from_request_parts(&mut parts, &()).await.ok();
    let param = |name| {
        let mut params = params.iter().flatten();
        params.find(|(known, _)| *known == name).map(|(_, value)| value.to_owned())
    };
    let details = Arc::<Mutex<Details>>::default();
    let mut pending = Pending {
        service: Arc::clone(service),
        workspace: param("workspace").as_deref().and_then(WorkspaceId::parse),
        entry: Some(AuditEntry {
            endpoint: param("endpoint").map(EndpointId::trusted),
            event: param("event").and_then(|event| EventId::parse(&segment::id_of(&event))),
            ..new_entry(caller, console, action)
        }),
        details: Arc::clone(&details),
        runtime: Handle::current(),
    };
    let response = DETAILS.scope(details, next.run(Request::from_parts(parts, body))).await;
    let problem = response.extensions().get::<Problem>();
    let is_overloaded = problem.is_some_and(|problem| problem.code() == Code::Overloaded);
    if response.status().is_client_error() || is_overloaded {
        pending.entry = None;
    }
    pending.finish().await;
    response
}

fn new_entry(caller: &Caller, console: bool, action: AuditAction) -> AuditEntry {
    let kind = match caller {
        Caller::Admin => ActorKind::Admin,
        Caller::Workspace(_) => ActorKind::Workspace,
        Caller::Staff(_) => ActorKind::Staff,
    };
    entry_of(Actor { kind, token: caller.token_name().map(str::to_owned), console }, action)
}

fn entry_of(actor: Actor, action: AuditAction) -> AuditEntry {
    AuditEntry {
        id: Uuid::new_v4().simple().to_string(),
        actor,
        action,
        endpoint: None,
        event: None,
        fields: Vec::new(),
        token: None,
    }
}

/// An entry that is not recorded yet. If the request ends early, it is recorded in the background.
struct Pending {
    service: Arc<Service>,
    workspace: Option<WorkspaceId>,
    entry: Option<AuditEntry>,
    details: Arc<Mutex<Details>>,
    /// Where it is recorded then. The store may open a connection that deliveries use as well.
    runtime: Handle,
}

impl Pending {
    /// The entries with the details of the handler. There are none if nothing was done.
    fn described(&self) -> Vec<AuditEntry> {
        let details = self.details.lock();
        let Some(entry) = self.entry.clone().filter(|_| !details.is_void) else { return Vec::new() };
        // Its id follows from that of the first, so that the store recognises a repeat.
        let id = entry.id.chars().rev().collect();
        let further = details.further_action.map(|action| AuditEntry { id, action, event: None, ..entry.clone() });
        let moved = details.moves_credentials.then_some("move_credentials");
        let first = AuditEntry {
            endpoint: details.endpoint.clone().or(entry.endpoint),
            event: details.event.clone().or(entry.event),
            fields: details.fields.iter().copied().chain(moved).map(str::to_owned).collect(),
            token: details.token.clone(),
            ..entry
        };
        [first].into_iter().chain(further).collect()
    }

    async fn finish(mut self) {
        for entry in self.described() {
            self.service.record_audit(self.workspace.as_ref(), &entry).await;
        }
        self.entry = None;
    }
}

impl Drop for Pending {
    fn drop(&mut self) {
        for entry in self.described() {
            let (service, workspace) = (Arc::clone(&self.service), self.workspace.clone());
            // The store ignores the entry if it has it already.
            self.runtime.spawn(async move { service.record_audit(workspace.as_ref(), &entry).await });
        }
    }
}

impl Service {
    /// Records that someone signed in to the console.
    pub async fn record_sign_in(&self, caller: &Caller) {
        self.record_audit(caller.workspace(), &new_entry(caller, true, AuditAction::SignedIn)).await;
    }

    /// Records that someone searches the payloads of a workspace. The entry does not say for what.
    pub(crate) async fn record_search(self: &Arc<Self>, workspace: &WorkspaceId, reader: Proof<'_>) {
        self.record_in(workspace, new_entry(reader.actor(), reader.is_console(), AuditAction::PayloadRead)).await;
    }

    /// Records that the owner of an address has confirmed it.
    pub(crate) async fn record_confirmation(self: &Arc<Self>, workspace: &WorkspaceId) {
        let actor = Actor { kind: ActorKind::Recipient, token: None, console: true };
        self.record_in(workspace, entry_of(actor, AuditAction::AddressConfirmed)).await;
    }

    /// Records that the recovery of its host has changed an endpoint.
    pub(crate) async fn record_recovery(&self, workspace: &WorkspaceId, endpoint: &EndpointId) {
        let entry = new_entry(&Caller::Admin, false, AuditAction::EndpointRecovered);
        self.record_audit(Some(workspace), &AuditEntry { endpoint: Some(endpoint.clone()), ..entry }).await;
    }

    /// Records an entry, even if the request ends meanwhile.
    async fn record_in(self: &Arc<Self>, workspace: &WorkspaceId, entry: AuditEntry) {
        let pending = Pending {
            service: Arc::clone(self),
            workspace: Some(workspace.clone()),
            entry: Some(entry),
            details: Arc::default(),
            runtime: Handle::current(),
        };
        pending.finish().await;
    }

    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) {
        if let Err(error) = self.store.record_audit(workspace, entry).await {
            let AuditEntry { id, actor, action, endpoint, event, fields, .. } = entry;
            tracing::error!(
                workspace = workspace.map(WorkspaceId::as_str),
                endpoint = endpoint.as_ref().map(EndpointId::as_str),
                event_id = event.as_ref().map(EventId::as_str),
                entry = id,
                action = action.as_str(),
                actor = actor.kind.as_str(),
                token = actor.token,
                console = actor.console,
                fields = fields.join(" "),
                %error,
                "cannot record audit entry"
            );
        }
    }
}
