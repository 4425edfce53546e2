//! The choice between the plans of both sources.

use recadero_core::reporting::notice::DropReason;
use recadero_core::store::replays::{ReplayFilter, Selection, StoredCopy};

use super::fixtures::{event, failure, gap};
use crate::replay::choice::{ArchiveReply, ArchivedPlan, StoredPlan, advise, choose};
use crate::{Cause, Limit, Missing, ReplayPlan};

const BEGINS_MS: u64 = 100;
/// The store has all dropped events.
const USUAL: u64 = 0;

/// From which source a plan sends how many events.
#[derive(PartialEq, Debug)]
enum Sent {
    Store(u64),
    Archive(u64),
    Both(u64),
}

fn sent(plan: &ReplayPlan) -> Sent {
    match (plan.filter.archive, plan.filter.archive_since_ms) {
        (false, None) => Sent::Store(plan.events),
        (true, None) => Sent::Archive(plan.events),
        (false, Some(BEGINS_MS)) => Sent::Both(plan.events),
        _ => panic!("{:?}", plan.filter),
    }
}

/// The store's plan for dropped events, of which some were received just before the archive begins, and some just then.
fn stored_with(filter: ReplayFilter, older: usize, recent: usize) -> StoredPlan {
    let times = [vec![BEGINS_MS - 1; older], vec![BEGINS_MS; recent]].concat();
    let copy = |(seq, at_ms)| StoredCopy::new(seq, &event(&format!("e{seq}"), at_ms), Some((DropReason::Retries, 500)));
    let copies: Vec<_> = (1..).zip(times).map(copy).collect();
    StoredPlan::of(&filter, &copies, &[], Some(BEGINS_MS))
}

fn stored(older: usize, recent: usize) -> StoredPlan {
    stored_with(ReplayFilter::default(), older, recent)
}

fn only_dropped(older: usize, recent: usize) -> StoredPlan {
    stored_with(ReplayFilter { dropped: Some(true), ..ReplayFilter::default() }, older, recent)
}

fn archived(events: u64, missing: Missing) -> ArchiveReply {
    let filter = ReplayFilter { archive: true, ..ReplayFilter::default() };
    let plan = ReplayPlan { filter, events, missing, ..ReplayPlan::default() };
    ArchiveReply::Plan(Box::new(ArchivedPlan { plan, begins_ms: BEGINS_MS }))
}

fn whole(events: u64) -> ArchiveReply {
    archived(events, Missing::default())
}

fn with_gap(events: u64) -> ArchiveReply {
    archived(events, Missing::of(200..300, Cause::Gap))
}

fn estimated(events: u64) -> ArchiveReply {
    archived(events, Missing::of(200..300, Cause::NotSearched(Limit::Count)))
}

#[test]
fn the_source_with_more_events_is_chosen_unless_the_archive_lacks_nothing() {
    use Sent::{Archive, Both, Store};
    let some_gone = 1;
    let by_reason = stored_with(ReplayFilter { reason: Some(DropReason::Retries), ..ReplayFilter::default() }, 0, 3);
    for (case, stored, archive, dropped_gone, expected) in [
        ("no payloads in the archive", stored(2, 3), ArchiveReply::NoPayloads, USUAL, Store(5)),
        ("no event anywhere", stored(0, 0), ArchiveReply::NoPayloads, USUAL, Store(0)),
        ("an unreadable archive", stored(2, 3), ArchiveReply::Unreadable(failure()), USUAL, Store(5)),
        ("a whole archive with more", stored(0, 3), whole(4), USUAL, Archive(4)),
        ("a whole archive with fewer", stored(0, 3), whole(2), USUAL, Archive(2)),
        ("a whole archive with none", stored(0, 3), whole(0), USUAL, Store(3)),
        ("a gap, and more", stored(0, 3), with_gap(4), USUAL, Archive(4)),
        ("a gap, and as many", stored(0, 3), with_gap(3), USUAL, Store(3)),
        ("older events, and as many", stored(2, 3), whole(3), USUAL, Store(5)),
        ("older events, and more", stored(2, 3), whole(4), USUAL, Both(6)),
        ("a low estimate", stored(0, 3), estimated(0), USUAL, Archive(3)),
        ("a low estimate, and older events", stored(2, 3), estimated(1), USUAL, Both(5)),
        ("a low estimate of drops", only_dropped(0, 3), estimated(3), USUAL, Store(3)),
        ("a low estimate of drops with a reason", by_reason, estimated(3), USUAL, Store(3)),
        ("a high estimate of drops", only_dropped(0, 3), estimated(4), USUAL, Archive(4)),
        ("an estimate, and the store has lost drops", only_dropped(0, 3), estimated(1), some_gone, Archive(3)),
        ("an estimate, and the store has no drops", only_dropped(0, 0), estimated(0), USUAL, Archive(0)),
    ] {
        assert_eq!(sent(&choose(stored, archive, dropped_gone).unwrap()), expected, "{case}");
    }
    assert!(choose(stored(0, 0), ArchiveReply::Unreadable(failure()), USUAL).is_err());
}

#[test]
fn every_plan_says_what_it_may_lack() {
    let chosen = |stored, archive| choose(stored, archive, USUAL).unwrap();
    for (older, archived) in [(0, 3), (0, 4), (2, 4)] {
        assert_eq!(chosen(stored(older, 3), with_gap(archived)).missing.gaps(), [gap(200, 299)]);
    }
    assert!(chosen(stored(0, 3), ArchiveReply::Unreadable(failure())).missing.require_finished().is_err());
    assert!(chosen(stored(0, 3), estimated(4)).is_estimate());
    assert!(chosen(stored(2, 3), estimated(4)).is_estimate());

    let of_store = chosen(only_dropped(0, 3), estimated(3));
    assert!(!of_store.is_estimate());
    assert_eq!(of_store.missing.limits(), [Limit::Count]);
}

#[test]
fn a_plan_from_both_sources_begins_with_the_events_of_the_store() {
    let plan = choose(only_dropped(2, 3), whole(4), USUAL).unwrap();
    assert_eq!(plan.since_ms, Some(BEGINS_MS - 1));
    assert_eq!(plan.until, 5);
    assert_eq!(plan.filter.dropped, Some(true));
    assert_ne!(plan.selection, Selection::default());
}

#[test]
fn a_program_is_told_if_the_archive_has_or_may_have_more() {
    // The advice is the archive's count, if it is higher, and the store's older events.
    for (case, archive, expected) in [
        ("no payloads", ArchiveReply::NoPayloads, None),
        ("unreadable", ArchiveReply::Unreadable(failure()), Some((None, 0))),
        ("as many", whole(3), None),
        ("more", whole(4), Some((Some(4), 2))),
        ("a low estimate", estimated(3), Some((None, 2))),
    ] {
        let advice = advise(&stored(2, 3), &archive, BEGINS_MS);
        assert_eq!(advice.map(|advice| (advice.events, advice.older)), expected, "{case}");
    }
}
