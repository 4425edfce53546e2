//! Notices: messages to a workspace by e-mail or to its URLs, and messages to other systems on `recadero.outcomes`.

use std::fmt;

use super::audit::AuditEntry;
use crate::ids::{EndpointId, EventId, WorkspaceId};
use crate::names;

names! {
    /// Why an event was dropped. Labels `recadero_events_dropped_total`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum DropReason {
        /// The last attempt of its retry cycle failed.
        Retries = "retries",
        /// The backlog had more events than its limit.
        BacklogEvents = "backlog_events",
        /// The backlog had more bytes than its limit, or was evicted under memory pressure.
        BacklogBytes = "backlog_bytes",
        /// The event waited longer than the limit.
        BacklogAge = "backlog_age",
        /// A user discarded the backlog.
        Discarded = "discarded",
        /// The endpoint was deleted.
        EndpointDeleted = "endpoint_deleted",
    }
    with serde, all, parse;
}

impl DropReason {
    /// Whether events that were dropped for this reason are kept for resending.
    pub fn is_resendable(self) -> bool {
        !matches!(self, Self::BacklogBytes | Self::EndpointDeleted)
    }

    /// Whether the owner has asked for the drop. Such events cause no warning, and are not restored.
    pub fn is_requested(self) -> bool {
        matches!(self, Self::Discarded | Self::EndpointDeleted)
    }

    /// Whether drops for this reason send a notice. Deleting an endpoint sends none for the events deleted with it.
    pub fn sends_notice(self) -> bool {
        self != Self::EndpointDeleted
    }
}

names! {
    /// Why an endpoint is disabled.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum DisableReason {
        /// The workspace exceeded its error quota.
        Quota = "quota",
        /// A user disabled it.
        Manual = "manual",
        /// The receiver responded with the status 410 (Gone).
        Gone = "gone",
        /// The endpoint is new, and its URL has not answered a challenge yet. There is no notice about it.
        Unverified = "unverified",
        /// The last attempt of an event failed, and the endpoint holds such events.
        Exhausted = "exhausted",
    }
    with serde, parse;
}

impl DisableReason {
    /// Whether an endpoint that is disabled for this reason can recover automatically.
    pub fn allows_recovery(self) -> bool {
        matches!(self, Self::Quota | Self::Exhausted)
    }
}

names! {
    /// Why an endpoint was enabled again.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum EnableReason {
        /// A user enabled it.
        Manual = "manual",
        /// An event was delivered to it, as a test of whether it has recovered.
        Recovered = "recovered",
    }
}

names! {
    /// What the owner of an endpoint is warned of.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum WarningReason {
        /// The workspace has used more than half of its error quota.
        Quota = "quota",
        /// The endpoint's client certificate expires soon.
        Certificate = "certificate",
        /// The endpoint drops events although it is not disabled.
        Dropped = "dropped",
        /// Dropped events will soon be deleted.
        Expiring = "expiring",
        /// The endpoint is behind: its events stay late, or it may lose the oldest ones.
        Behind = "behind",
    }
}

names! {
    /// What has caused a warning. Several causes share a [reason](WarningReason). The [module](super) says when each is sent.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum WarningCause {
        Quota = "quota",
        Certificate = "certificate",
        Drops = "drops",
        Full = "full",
        Lost = "lost",
        Evicted = "evicted",
        Swallowed = "swallowed",
        Expiring = "expiring",
        Delayed = "delayed",
        Filling = "filling",
        Behind = "behind",
        Waiting = "waiting",
        Aging = "aging",
    }
    with all, parse;
}

impl WarningCause {
    pub fn reason(self) -> WarningReason {
        match self {
            Self::Quota => WarningReason::Quota,
            Self::Certificate => WarningReason::Certificate,
            Self::Drops | Self::Full | Self::Lost | Self::Evicted | Self::Swallowed => WarningReason::Dropped,
            Self::Expiring | Self::Aging => WarningReason::Expiring,
            Self::Delayed | Self::Filling | Self::Behind | Self::Waiting => WarningReason::Behind,
        }
    }
}

names! {
    /// What a notice is about. The names of the [outcomes](Self::OUTCOMES) are routing keys on `recadero.outcomes`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum NoticeKind {
        /// An endpoint was disabled.
        Disabled = "endpoint.disabled",
        /// An endpoint was enabled again.
        Enabled = "endpoint.enabled",
        /// Something needs the owner's attention; see [`WarningReason`].
        Warning = "endpoint.warning",
        /// An event was dropped. Drops by a limit are combined into one notice per endpoint and minute.
        Dropped = "event.dropped",
        /// The audit log has a new entry. The routing key also has the action.
        Audit = "audit",
        /// An address was added, and its owner is asked to confirm it. Only that address gets the notice.
        Confirmation = "address.confirmation",
    }
    with parse;
}

impl NoticeKind {
    /// The kinds that are published on `recadero.outcomes`.
    pub const OUTCOMES: [Self; 5] = [Self::Disabled, Self::Enabled, Self::Warning, Self::Dropped, Self::Audit];
}

names! {
    /// A notification channel.
    ///
    /// Its name labels `recadero_notices_total`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum Channel {
        /// The topic exchange `recadero.outcomes`.
        Amqp = "amqp",
        /// E-mail to the workspace.
        Mail = "mail",
        /// A message in Slack.
        Slack = "slack",
        /// A message in Microsoft Teams.
        Teams = "teams",
        /// Signed JSON for a program.
        Webhook = "webhook",
    }
    with all, parse;
}

impl Channel {
    /// The channels that lead to a URL of the workspace.
    pub const WITH_URL: [Self; 3] = [Self::Slack, Self::Teams, Self::Webhook];

    /// The channels that lead to the workspace's owner.
    pub const TO_OWNER: [Self; 4] = [Self::Mail, Self::Slack, Self::Teams, Self::Webhook];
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
    /// The endpoint. Empty if the notice is about none.
    pub endpoint: EndpointId,
    /// The event, if the notice is about a single one.
    pub event: Option<EventId>,
    /// The [`DisableReason`], [`EnableReason`], [`WarningReason`], [`DropReason`] or audited action by name.
    pub reason: String,
    /// Set for a warning.
    pub cause: Option<WarningCause>,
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
            cause: None,
            count: None,
            audit: Some(Box::new(entry)),
        }
    }

    /// Whether this notice also goes to the owner of the endpoint: it is about something that the owner should know and has
    /// not done.
    pub fn is_for_owner(&self) -> bool {
        match self.kind {
            NoticeKind::Disabled | NoticeKind::Warning => true,
            NoticeKind::Enabled => self.reason == EnableReason::Recovered.as_str(),
            NoticeKind::Audit => self.audit.as_ref().is_some_and(|entry| entry.action.is_for_owner()),
            NoticeKind::Dropped | NoticeKind::Confirmation => false,
        }
    }
}
