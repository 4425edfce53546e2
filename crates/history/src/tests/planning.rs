//! What a reader gives the choice of a replay's plan. `replay.rs` has the tables of the choice itself.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::store::Store;
use recadero_core::store::archive::Lack;
use recadero_core::store::replays::ReplayFilter;

use super::fixtures::{EXTENT, gap};
use super::installation::{FixedArchive, Installation};
use crate::Extent;

#[tokio::test]
async fn the_plan_of_the_archive_has_its_period_its_gaps_and_its_doubts() {
    let it = Installation::with_attempts(0).await;
    let lacks = vec![Lack::Gap(gap(200, 300))];
    for (since_ms, lacks, expected_since_ms, gaps, is_estimate) in [
        (None, lacks.clone(), 100, 1, false),
        (Some(400), lacks, 400, 0, false),
        (None, vec![Lack::NotCounted], 100, 0, true),
        (None, vec![Lack::Unreadable], 100, 0, true),
    ] {
        let archive = FixedArchive { lacks, ..FixedArchive::default() };
        let filter = ReplayFilter { since_ms, ..ReplayFilter::default() };
        let plan = it.reader(&archive, EXTENT).plan_replay(&it.endpoint, &filter).await.unwrap();
        assert_eq!((plan.filter.archive, plan.filter.since_ms, plan.events), (true, Some(expected_since_ms), 4));
        assert_eq!((plan.missing.gaps().len(), plan.is_estimate()), (gaps, is_estimate));
        assert!(!plan.missing.is_interrupted());
    }

    let archive = FixedArchive::default();
    let reader = it.reader(&archive, Extent { has_payloads: false, ..EXTENT });
    assert!(!reader.plan_replay(&it.endpoint, &ReplayFilter::default()).await.unwrap().filter.archive);
}

#[tokio::test]
async fn an_event_that_is_older_than_the_archive_is_sent_ahead_of_its_events() {
    let mut it = Installation::with_attempts(0).await;
    let begins_ms = it.drop_event("e1").await.received_ms + 1;
    let archive = FixedArchive::default();
    let reader = it.reader(&archive, Extent { since_ms: begins_ms, ..EXTENT });
    for since_ms in [None, Some(60)] {
        let filter = ReplayFilter { since_ms, ..ReplayFilter::default() };
        let plan = reader.plan_replay(&it.endpoint, &filter).await.unwrap();
        assert_eq!(plan.filter, ReplayFilter { archive_since_ms: Some(begins_ms), ..filter });
        assert_eq!(plan.events, 4 + 1);
        // A replay is started with the filter of its plan, and counted again.
        assert_eq!(reader.plan_from(&it.endpoint.id, &plan.filter).await.unwrap().events, 4 + 1);
    }
}

#[tokio::test]
async fn a_program_is_told_what_only_the_other_source_has() {
    let mut it = Installation::with_attempts(0).await;
    let begins_ms = it.drop_event("e1").await.received_ms + 1;
    let archive = FixedArchive::default();
    let of_store = ReplayFilter::default();
    let of_archive = ReplayFilter { archive: true, ..ReplayFilter::default() };
    let missed = ReplayFilter { missed: true, ..of_archive.clone() };
    for (case, filter, since_ms, expected) in [
        ("each has events of its own", &of_store, begins_ms, Some((Some(4), 1))),
        ("the archive has more", &of_store, 100, Some((Some(4), 0))),
        ("the store has an older one", &of_archive, begins_ms, Some((None, 1))),
        ("the store has no older one", &of_archive, 100, None),
        ("the store never has missed events", &missed, begins_ms, None),
    ] {
        let advice = it.reader(&archive, Extent { since_ms, ..EXTENT }).advise(&it.endpoint.id, filter).await.unwrap();
        assert_eq!(advice.map(|advice| (advice.events, advice.older)), expected, "{case}");
    }
}

#[tokio::test]
async fn an_estimate_of_dropped_events_is_chosen_only_if_some_are_gone_from_the_store() {
    let mut it = Installation::with_attempts(0).await;
    for id in ["e1", "e2", "e3", "e4"] {
        it.drop_event(id).await;
    }
    let archive = FixedArchive::lacking(Lack::NotCounted);
    let filter = ReplayFilter { dropped: Some(true), ..ReplayFilter::default() };
    for (gone, is_from_archive) in [(0, false), (1, true)] {
        it.endpoint.dropped.gone = gone;
        let plan = it.reader(&archive, EXTENT).plan_replay(&it.endpoint, &filter).await.unwrap();
        assert_eq!(plan.filter.archive, is_from_archive, "{gone} gone");
    }
}

#[tokio::test]
async fn the_log_says_whether_a_kept_payload_was_delivered_before_a_time() {
    let mut it = Installation::with_attempts(0).await;
    it.end_event("e1", Outcome::Delivered).await;
    let store: &dyn Store = &it.store;
    let delivered_ms = store.attempts(&it.workspace, &it.endpoint.id, None, 1).await.unwrap()[0].at_ms;
    let archive = FixedArchive::default();
    for (before_ms, events) in [(delivered_ms, 0), (delivered_ms + 1, 1)] {
        let filter = ReplayFilter { ended_before_ms: Some(before_ms), ..ReplayFilter::default() };
        assert_eq!(it.reader(&archive, EXTENT).plan_from(&it.endpoint.id, &filter).await.unwrap().events, events);
    }
}
