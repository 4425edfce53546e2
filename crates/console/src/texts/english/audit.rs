//! The audit log, in English.

use recadero_core::decide::audit::{ActorKind, AuditAction};

use crate::texts::audit::Audit;

pub const AUDIT: Audit = Audit {
    title: "Audit log",
    activity: "Activity",
    action: |action| match action {
        AuditAction::SignedIn => "Signed in",
        AuditAction::WorkspaceChanged => "Workspace changed",
        AuditAction::WorkspaceDeleted => "Workspace deleted",
        AuditAction::TokenCreated => "Token created",
        AuditAction::TokensRevoked => "Tokens revoked",
        AuditAction::EndpointCreated => "Webhook added",
        AuditAction::EndpointChanged => "Webhook changed",
        AuditAction::EndpointEnabled => "Webhook enabled",
        AuditAction::EndpointDisabled => "Webhook disabled",
        AuditAction::EndpointDeleted => "Webhook deleted",
        AuditAction::SecretRotated => "Secret rotated",
        AuditAction::SecretRotationFinished => "Secret rotation finished",
        AuditAction::SecretRevealed => "Secret shown",
        AuditAction::TestSent => "Test sent",
        AuditAction::PayloadRead => "Body viewed",
        AuditAction::EventsResent => "Events resent",
        AuditAction::EventRetried => "Event retried",
        AuditAction::EventSkipped => "Event skipped",
        AuditAction::ReplayStarted => "Replay started",
        AuditAction::ReplayCancelled => "Replay cancelled",
        AuditAction::ContactErased => "Contact data erased",
        AuditAction::RejectedReplayed => "Rejected events replayed",
    },
    actor: |actor| match actor {
        ActorKind::Admin => "Administrator",
        ActorKind::Workspace => "Workspace token",
        ActorKind::Quota => "Error quota",
        ActorKind::Exhausted => "Last attempt of an event",
        ActorKind::Gone => "Receiver (HTTP 410)",
        ActorKind::Recovery => "Automatic recovery",
    },
    in_console: "In the console",
    time: "Time",
    who: "Done by",
    what: "Affected",
    token: "Token name",
    webhook_id: "Webhook ID",
    empty: "No entries yet",
    no_matches: "No matching entries",
    kept: |entries, age| format!("Entries are kept for {age}, up to {entries} per workspace."),
};
