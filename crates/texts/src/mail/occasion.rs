//! What an e-mail is about.

use recadero_core::reporting::notice::{DisableReason, Notice, NoticeKind, WarningCause};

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
    /// The outage of its host is over, and an operator has had its events sent.
    HostRecovered,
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
    /// Events have waited for days at a disabled endpoint.
    Waiting,
    /// The oldest waiting events expire soon.
    Aging,
    /// The endpoint has lost events to memory pressure, or to its own limits.
    Evicted,
    /// A bot filter has answered 200 in place of the receiver.
    Swallowed,
}

impl Occasion {
    /// The occasion of a notice.
    pub fn of(notice: &Notice) -> Self {
        match (notice.cause, DisableReason::parse(&notice.reason)) {
            (Some(cause), _) => Self::of_warning(cause),
            _ if notice.kind == NoticeKind::Enabled => Self::Recovered,
            _ if notice.kind == NoticeKind::Audit => Self::HostRecovered,
            (_, Some(DisableReason::Exhausted)) => Self::Exhausted,
            (_, Some(DisableReason::Gone)) => Self::Gone,
            (_, Some(DisableReason::Manual)) => Self::Manual,
            _ => Self::Quota,
        }
    }

    fn of_warning(cause: WarningCause) -> Self {
        match cause {
            WarningCause::Quota => Self::QuotaWarning,
            WarningCause::Certificate => Self::Certificate,
            WarningCause::Drops | WarningCause::Full => Self::Dropping,
            WarningCause::Lost | WarningCause::Evicted => Self::Evicted,
            WarningCause::Swallowed => Self::Swallowed,
            WarningCause::Expiring => Self::Expiring,
            WarningCause::Delayed => Self::Delayed,
            WarningCause::Filling => Self::Filling,
            WarningCause::Behind => Self::Behind,
            WarningCause::Waiting => Self::Waiting,
            WarningCause::Aging => Self::Aging,
        }
    }

    /// Whether it is about a large backlog.
    pub fn is_about_backlog(self) -> bool {
        matches!(self, Self::Behind | Self::Delayed | Self::Filling | Self::Aging | Self::Evicted)
    }

    /// Whether it only warns of what may come. Drops and losses have their own e-mails.
    pub fn looks_ahead(self) -> bool {
        matches!(self, Self::Delayed | Self::Filling | Self::Waiting | Self::Aging)
    }

    /// Whether the endpoint was disabled.
    pub fn is_disabling(self) -> bool {
        matches!(self, Self::Quota | Self::Exhausted | Self::Gone | Self::Manual)
    }
}
