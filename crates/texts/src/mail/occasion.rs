//! What an e-mail is about.

use recadero_core::reporting::backlog_warnings::FILLING_WARNING_PREFIX;
use recadero_core::reporting::delay_warnings::DELAY_WARNING_PREFIX;
use recadero_core::reporting::loss::LOSS_WARNING_PREFIX;
use recadero_core::reporting::notice::{DisableReason, Notice, NoticeKind, WarningReason};

/// The kind of a notice together with its reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Occasion {
    /// The error quota has disabled the endpoint.
    Quota,
    /// The last attempt of an event failed, and the endpoint holds such events.
    Exhausted,
    /// The receiver answered 410.
    Gone,
    /// A person has disabled the endpoint.
    Manual,
    /// The endpoint was enabled automatically.
    Recovered,
    /// More than half of the error quota is used.
    QuotaWarning,
    /// The client certificate expires soon.
    Certificate,
    /// The endpoint drops events.
    Dropping,
    /// Dropped events expire soon.
    Expiring,
    /// The endpoint is behind, and may lose events to memory pressure.
    Behind,
    /// The endpoint has been behind for an hour, and needs more than another.
    Delayed,
    /// The backlog has reached half of its limits.
    Filling,
    /// The endpoint has lost events to memory pressure, or to its own limits.
    Evicted,
}

impl Occasion {
    /// The occasion of a notice.
    pub fn of(notice: &Notice) -> Self {
        let warns_of = |reason: WarningReason| notice.reason == reason.as_str();
        match (notice.kind, DisableReason::parse(&notice.reason)) {
            (NoticeKind::Enabled, _) => Self::Recovered,
            (NoticeKind::Warning, _) if warns_of(WarningReason::Certificate) => Self::Certificate,
            (NoticeKind::Warning, _) if notice.id.starts_with(FILLING_WARNING_PREFIX) => Self::Filling,
            (NoticeKind::Warning, _) if notice.id.starts_with(DELAY_WARNING_PREFIX) => Self::Delayed,
            (NoticeKind::Warning, _) if warns_of(WarningReason::Behind) => Self::Behind,
            (NoticeKind::Warning, _) if notice.is_about_eviction() => Self::Evicted,
            (NoticeKind::Warning, _) if notice.id.starts_with(LOSS_WARNING_PREFIX) => Self::Evicted,
            (NoticeKind::Warning, _) if warns_of(WarningReason::Dropped) => Self::Dropping,
            (NoticeKind::Warning, _) if warns_of(WarningReason::Expiring) => Self::Expiring,
            (NoticeKind::Warning, _) => Self::QuotaWarning,
            (_, Some(DisableReason::Exhausted)) => Self::Exhausted,
            (_, Some(DisableReason::Gone)) => Self::Gone,
            (_, Some(DisableReason::Manual)) => Self::Manual,
            _ => Self::Quota,
        }
    }

    /// Whether it is about a large backlog.
    pub fn is_about_backlog(self) -> bool {
        matches!(self, Self::Behind | Self::Delayed | Self::Filling | Self::Evicted)
    }

    /// Whether it only warns of what may come. Drops and losses have their own e-mails.
    pub fn looks_ahead(self) -> bool {
        matches!(self, Self::Delayed | Self::Filling)
    }

    /// Whether the endpoint was disabled.
    pub fn is_disabling(self) -> bool {
        matches!(self, Self::Quota | Self::Exhausted | Self::Gone | Self::Manual)
    }
}
