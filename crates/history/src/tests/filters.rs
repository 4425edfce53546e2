//! Which rows a filter selects.

use recadero_core::ids::ContactHash;
use recadero_core::reporting::notice::DropReason::{Discarded, Retries};
use recadero_core::store::archive::AttemptIndex;
use recadero_core::store::replays::StoredCopy;

use super::fixtures::{attempt, event};
use crate::{DroppedFilter, Filter, StatusFilter};

#[test]
fn each_field_of_a_filter_selects_attempts_and_decides_the_index() {
    let all = Filter::default();
    let contact = ContactHash::of("1");
    let unusual = Some(AttemptIndex::Unusual);
    // The attempt is a delivery of `e1` with the status 200, at 100.
    for (case, filter, matches, index) in [
        ("its outcome", Filter { outcome: Some("delivered"), ..all }, true, None),
        ("another outcome", Filter { outcome: Some("failed"), ..all }, false, unusual),
        ("its class", Filter { status: Some(StatusFilter::Class(2)), ..all }, true, None),
        ("another success", Filter { status: Some(StatusFilter::Code(204)), ..all }, false, None),
        ("another status", Filter { status: Some(StatusFilter::Code(300)), ..all }, false, unusual),
        ("a reason", Filter { reason: Some("timeout"), ..all }, false, unusual),
        ("another type", Filter { event_type: Some("a"), ..all }, false, None),
        ("another event", Filter { event_id: Some("e2"), ..all }, false, None),
        ("a batch", Filter { batch: Some("b"), ..all }, false, None),
        ("a contact", Filter { contact: Some(contact), ..all }, false, Some(AttemptIndex::Contact(contact))),
        ("since its time", Filter { since_ms: Some(100), ..all }, true, None),
        ("until its time", Filter { until_ms: Some(100), ..all }, false, None),
    ] {
        assert_eq!((filter.matches(&attempt(1)), filter.index()), (matches, index), "{case}");
        assert!(!filter.matches_all(), "{case}");
    }
    assert!(all.matches_all() && all.matches(&attempt(1)));
}

#[test]
fn a_dropped_event_is_selected_by_the_time_and_the_reason_of_its_drop() {
    let filter =
        DroppedFilter { reason: Some(Retries), event_type: None, event_id: None, contact: None, span_ms: 200..300 };
    for (dropped, expected) in
        [(Some((Retries, 200)), true), (Some((Retries, 300)), false), (Some((Discarded, 200)), false), (None, false)]
    {
        assert_eq!(filter.matches(&StoredCopy::new(1, &event("e1", 100), dropped).event), expected, "{dropped:?}");
    }
}
