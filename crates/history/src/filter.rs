//! Selects rows of an endpoint's log, and of its dropped list.

use std::ops::Range;

use recadero_core::attempts::batch::BatchId;
use recadero_core::ids::ContactHash;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::archive::AttemptIndex;
use recadero_core::store::records::Attempt;
use recadero_core::store::replays::ResendableEvent;

/// Selects rows of the log. A field that is `None` matches all rows.
#[derive(Clone, Copy, Default)]
pub struct Filter<'a> {
    /// `delivered`, `failed` or `skipped`.
    pub outcome: Option<&'a str>,
    /// The HTTP status of the response.
    pub status: Option<StatusFilter>,
    /// Why the attempt failed or the event was skipped.
    pub reason: Option<&'a str>,
    pub event_type: Option<&'a str>,
    pub event_id: Option<&'a str>,
    /// The id of a batch.
    pub batch: Option<&'a str>,
    /// The hash of a contact, as the endpoint's log has it.
    pub contact: Option<ContactHash>,
    /// Attempts that ended at or after this time, in Unix milliseconds.
    pub since_ms: Option<u64>,
    /// Attempts that ended before this time, in Unix milliseconds.
    pub until_ms: Option<u64>,
}

/// A status code, or a class of them such as `5xx`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatusFilter {
    /// A single status.
    Code(u16),
    /// The first digit of a class.
    Class(u16),
}

impl StatusFilter {
    /// Parses `404` or `4xx`.
    pub fn parse(text: &str) -> Option<Self> {
        let class = text.strip_suffix("xx").or(text.strip_suffix("XX")).filter(|class| class.len() == 1);
        let (digits, filter): (_, fn(u16) -> Self) = match class {
            Some(class) => (class, Self::Class),
            None => (text, Self::Code),
        };
        let is_known = |number: &u16| matches!(filter(*number), Self::Class(1..=5) | Self::Code(100..=599));
        let digits = Some(digits).filter(|digits| digits.bytes().all(|digit| digit.is_ascii_digit()));
        digits?.parse().ok().filter(is_known).map(filter)
    }

    fn matches(self, status: u16) -> bool {
        match self {
            Self::Code(code) => status == code,
            Self::Class(class) => status / 100 == class,
        }
    }
}

impl Filter<'_> {
    pub(crate) fn matches_all(&self) -> bool {
        let Self { outcome, status, reason, event_type, event_id, batch, contact, since_ms, until_ms } = self;
        [outcome, reason, event_type, event_id, batch].iter().all(|field| field.is_none())
            && (status.is_none() && contact.is_none() && since_ms.is_none() && until_ms.is_none())
    }

    /// An index of the archive that has all rows which the filter selects.
    pub(crate) fn index(&self) -> Option<AttemptIndex> {
        if let Some(contact) = self.contact {
            return Some(AttemptIndex::Contact(contact));
        }
        let is_unusual = self.outcome.is_some_and(|outcome| outcome != "delivered")
            || self.reason.is_some()
            || !matches!(self.status, None | Some(StatusFilter::Class(2) | StatusFilter::Code(200..300)));
        is_unusual.then_some(AttemptIndex::Unusual)
    }

    /// Whether the filter selects a row.
    pub fn matches(&self, attempt: &Attempt) -> bool {
        let is = |wanted: Option<&str>, value: &str| wanted.is_none_or(|wanted| wanted == value);
        let row = &attempt.row;
        is(self.outcome, row.outcome.as_str())
            && self.status.is_none_or(|wanted| row.status.is_some_and(|status| wanted.matches(status)))
            && is(self.reason, row.outcome.reason().unwrap_or_default())
            && is(self.event_type, row.event_type.as_str())
            && is(self.event_id, row.event_id.as_str())
            && self.batch.is_none_or(|id| row.batch.is_some_and(|batch| BatchId::parse(id) == Some(batch.id)))
            && self.contact.is_none_or(|contact| row.contact == Some(contact))
            && self.since_ms.is_none_or(|since_ms| attempt.at_ms >= since_ms)
            && self.until_ms.is_none_or(|until_ms| attempt.at_ms < until_ms)
    }
}

/// Selects dropped events. A field that is `None` matches all of them.
pub struct DroppedFilter<'a> {
    /// Why they were dropped.
    pub reason: Option<DropReason>,
    pub event_type: Option<&'a str>,
    pub event_id: Option<&'a str>,
    pub contact: Option<ContactHash>,
    /// When they were dropped, in Unix milliseconds.
    pub span_ms: Range<u64>,
}

impl DroppedFilter<'_> {
    /// Whether an event is dropped, and the filter selects it.
    pub fn matches(&self, event: &ResendableEvent) -> bool {
        event.dropped.is_some_and(|(reason, dropped_ms)| {
            self.reason.is_none_or(|wanted| wanted == reason) && self.span_ms.contains(&dropped_ms)
        }) && self.event_type.is_none_or(|wanted| wanted == event.event_type.as_str())
            && self.event_id.is_none_or(|wanted| wanted == event.id.as_str())
            && self.contact.is_none_or(|wanted| event.contact == Some(wanted))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_status_is_a_code_or_a_class() {
        assert_eq!(StatusFilter::parse("404"), Some(StatusFilter::Code(404)));
        assert_eq!(StatusFilter::parse("5xx"), Some(StatusFilter::Class(5)));
        for invalid in ["", "xx", "6xx", "0xx", "40x", "99", "600", "+404"] {
            assert_eq!(StatusFilter::parse(invalid), None, "{invalid}");
        }
    }
}
