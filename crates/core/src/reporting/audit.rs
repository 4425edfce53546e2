//! The audit log: who did what to which workspace, endpoint or event.
//!
//! An entry never contains a value that was set, only the names of fields.

use serde::{Deserialize, Serialize};

use crate::ids::{EndpointId, EventId};
use crate::names;

names! {
    /// What was done. On `recadero.outcomes` the routing key is `audit.` and this name.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum AuditAction {
        /// Someone signed in to the console.
        SignedIn = "signed_in",
        /// A workspace was created, or its settings were changed.
        WorkspaceChanged = "workspace_changed",
        /// A workspace was deleted.
        WorkspaceDeleted = "workspace_deleted",
        /// A workspace token or a staff token was created.
        TokenCreated = "token_created",
        /// All tokens of a workspace were revoked.
        TokensRevoked = "tokens_revoked",
        /// An endpoint was created.
        EndpointCreated = "endpoint_created",
        /// The configuration of an endpoint was changed.
        EndpointChanged = "endpoint_changed",
        /// An endpoint was enabled.
        EndpointEnabled = "endpoint_enabled",
        /// An endpoint was disabled.
        EndpointDisabled = "endpoint_disabled",
        /// An endpoint was deleted.
        EndpointDeleted = "endpoint_deleted",
        /// An endpoint got a new secret.
        SecretRotated = "secret_rotated",
        /// The older secrets of an endpoint stopped signing.
        SecretRotationFinished = "secret_rotation_finished",
        /// The current secret of an endpoint was shown again.
        SecretRevealed = "secret_revealed",
        /// A test event or a test notice was sent.
        TestSent = "test_sent",
        /// The payload of an event was read.
        PayloadRead = "payload_read",
        /// One event or those of a time span were resent.
        EventsResent = "events_resent",
        /// The next attempt for an event was made at once.
        EventRetried = "event_retried",
        /// A waiting event was dropped, so that those behind it are sent.
        EventSkipped = "event_skipped",
        /// A replay of many events was started.
        ReplayStarted = "replay_started",
        /// A replay was cancelled.
        ReplayCancelled = "replay_cancelled",
        /// The data of a contact was erased.
        ContactErased = "contact_erased",
        /// Rejected messages were published again.
        RejectedReplayed = "rejected_replayed",
        /// A staff token was revoked.
        StaffTokenRevoked = "staff_token_revoked",
        /// An address for notices was confirmed.
        AddressConfirmed = "address_confirmed",
        /// All deliveries were paused.
        DeliveriesPaused = "deliveries_paused",
        /// Deliveries were resumed.
        DeliveriesResumed = "deliveries_resumed",
        /// Events were recalled.
        EventsRecalled = "events_recalled",
        /// A recall was undone.
        RecallUndone = "recall_undone",
        /// The recovery of a host was started.
        HostRecovered = "host_recovered",
        /// The recovery of a host has enabled an endpoint, or resends its dropped events. Its owner is told.
        EndpointRecovered = "endpoint_recovered",
    }
    with serde, all_as_slice, parse;
}

impl AuditAction {
    /// Whether the notice about an entry also goes to the owner of its endpoint.
    pub fn is_for_owner(self) -> bool {
        self == Self::EndpointRecovered
    }
}

names! {
    /// Who or what did it.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum ActorKind {
        /// The holder of an admin token.
        Admin = "admin",
        /// The holder of a workspace token.
        Workspace = "workspace",
        /// The error quota.
        Quota = "quota",
        /// A response with the status 410 (Gone).
        Gone = "gone",
        /// The automatic recovery of an endpoint.
        Recovery = "recovery",
        /// The last attempt of an event, at an endpoint that holds such events.
        Exhausted = "exhausted",
        /// The holder of a staff token.
        Staff = "staff",
        /// The owner of an e-mail address, with the link that was sent there.
        Recipient = "recipient",
    }
    with serde, all_as_slice, parse;
}

/// Who or what did something.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Actor {
    /// Who or what it was.
    pub kind: ActorKind,
    /// The name of the workspace token or staff token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Whether it was done in a console session, which the token has opened.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub console: bool,
}

/// An entry of the audit log. The store adds the time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AuditEntry {
    /// Identifies the entry, also on `recadero.outcomes`.
    pub id: String,
    /// Who or what did it.
    pub actor: Actor,
    /// What was done.
    pub action: AuditAction,
    /// The endpoint that it was done to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<EndpointId>,
    /// The event that it was done to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<EventId>,
    /// The names of the fields that were changed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<String>,
    /// The name of the token that was created or revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
}

impl AuditEntry {
    /// An entry for a change that nobody requested: an endpoint was disabled or enabled. `epoch` is its new enable epoch.
    pub fn automatic(kind: ActorKind, action: AuditAction, endpoint: &EndpointId, epoch: u64) -> Self {
        Self {
            id: format!("{endpoint}-{epoch}"),
            actor: Actor { kind, token: None, console: false },
            action,
            endpoint: Some(endpoint.clone()),
            event: None,
            fields: Vec::new(),
            token: None,
        }
    }
}
