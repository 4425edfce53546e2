//! What a reader asks its sources, and what it makes of their replies.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::EventId;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::archive::Lack;
use recadero_core::store::event_log::EventQuery;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::replays::ReplayFilter;

use super::fixtures::{EXTENT, attempt, gap, numbers};
use super::installation::{FixedArchive, Installation};
use crate::{Cause, Extent, Filter, MissingAttempts};

#[tokio::test]
async fn the_archive_is_asked_for_attempts_unless_the_store_has_the_whole_page() {
    let it = Installation::with_attempts(2).await;
    let archive = FixedArchive::down();
    let lost_writes = Extent { writes_lost_ms: Some(900), ..EXTENT };
    let delivered = Filter { outcome: Some("delivered"), ..Filter::default() };
    for (case, filter, before, extent, is_asked) in [
        ("all rows", Filter::default(), None, EXTENT, false),
        ("the next rows", Filter::default(), Some(3), EXTENT, false),
        ("a row is absent", Filter::default(), Some(4), EXTENT, true),
        ("a filter", delivered, None, EXTENT, true),
        ("lost writes", Filter::default(), None, lost_writes, true),
    ] {
        let page = it.reader(&archive, extent).attempts(&it.endpoint, &filter, before, 10).await.unwrap();
        assert_eq!((numbers(&page.rows), page.missing.is_interrupted()), (vec![2, 1], is_asked), "{case}");
    }
}

#[tokio::test]
async fn a_gap_is_reported_unless_the_numbers_show_that_it_has_cost_no_attempt() {
    let it = Installation::with_attempts(0).await;
    for (case, attempts, before, gap, is_reported) in [
        ("a number is absent", vec![3, 1], None, gap(150, 250), true),
        ("consecutive numbers", vec![3, 2, 1], None, gap(150, 160), false),
        ("it may have newer rows", vec![3, 2, 1], None, gap(350, 360), true),
        ("newer rows are not asked for", vec![3, 2, 1], Some(4), gap(350, 360), false),
        ("it is older than the endpoint", vec![3, 1], None, gap(10, 49), false),
    ] {
        let archive = FixedArchive { attempts, ..FixedArchive::lacking(Lack::Gap(gap)) };
        let page = it.reader(&archive, EXTENT).attempts(&it.endpoint, &Filter::default(), before, 10).await.unwrap();
        assert_eq!(numbers(&page.rows), archive.attempts, "{case}");
        assert_eq!(page.missing.has(Cause::Gap), is_reported, "{case}");
    }
}

#[tokio::test]
async fn the_store_is_asked_for_an_event_unless_the_archive_lacks_nothing_of_it() {
    let it = Installation::with_attempts(2).await;
    let archive = |lacks| FixedArchive { attempts: vec![1], lacks, ..FixedArchive::default() };
    for (case, archive, attempts, is_incomplete) in [
        ("it lacks nothing", archive(vec![]), 1, false),
        ("the store covers its gap", archive(vec![Lack::Gap(gap(150, 250))]), 3, false),
        ("it is damaged", archive(vec![Lack::Unreadable]), 3, true),
        ("it is down", FixedArchive::down(), 2, true),
    ] {
        let answer = it.reader(&archive, EXTENT).event(&it.endpoint.id, &EventId::trusted("e1")).await.unwrap();
        assert_eq!(answer.rows[0].attempts.len(), attempts, "{case}");
        assert_eq!(answer.rows[0].located.is_some(), !archive.is_down, "{case}");
        assert_eq!(answer.missing.is_incomplete(), is_incomplete, "{case}");
    }
}

#[tokio::test]
async fn every_question_reports_what_the_archive_cannot_read() {
    let it = Installation::with_attempts(0).await;
    let all = Filter::default();
    let query = EventQuery::default();
    let id = EventId::trusted("e1");

    let damaged = FixedArchive::lacking(Lack::Unreadable);
    let reader = it.reader(&damaged, EXTENT);
    assert!(reader.attempts(&it.endpoint, &all, None, 10).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.sequence(&it.endpoint, 0, 10).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.events(&query).await.unwrap().missing.has(Cause::Unreadable));
    assert!(reader.search("e1", &query, false).await.unwrap().missing.has(Cause::Unreadable));

    // The store has nothing, which nobody may take for the truth.
    let down = FixedArchive::down();
    let reader = it.reader(&down, EXTENT);
    assert!(reader.attempts(&it.endpoint, &all, None, 10).await.is_err());
    assert!(reader.sequence(&it.endpoint, 0, 10).await.is_err());
    assert!(reader.event(&it.endpoint.id, &id).await.is_err());
    assert!(reader.find_event(&id).await.is_err());
    assert!(reader.plan_replay(&it.endpoint, &ReplayFilter::default()).await.is_err());
}

#[tokio::test]
async fn the_reach_of_a_log_depends_on_the_files_of_the_archive() {
    let it = Installation::with_attempts(0).await;
    for (archive, complete_since_ms) in [
        (FixedArchive::default(), 100),
        (FixedArchive::lacking(Lack::Gap(gap(200, 299))), 300),
        (FixedArchive::down(), 800),
    ] {
        let (reach, extent) = it.reader(&archive, EXTENT).reach(&it.endpoint).await.unwrap();
        assert_eq!(reach.complete_since_ms, Some(complete_since_ms));
        assert_eq!(extent.unwrap().gap, archive.lacks.iter().find_map(Lack::gap));
    }
}

#[tokio::test]
async fn an_empty_log_reaches_into_the_archive_once_its_rows_can_have_expired() {
    let mut it = Installation::with_attempts(0).await;
    let archive = FixedArchive::default();
    let log_age_ms = millis(it.policy.limits.log_age);
    it.endpoint.config.created_ms = 300;
    for (case, age_ms, has_restored_id, oldest_ms) in [
        ("no row can have expired", log_age_ms - 1, false, None),
        ("the first row can have expired", log_age_ms, false, Some(300)),
        ("a restored id has rows from before its creation", log_age_ms - 1, true, Some(100)),
    ] {
        it.now_ms = 300 + age_ms;
        it.endpoint.config.has_restored_id = has_restored_id;
        let (reach, _) = it.reader(&archive, EXTENT).reach(&it.endpoint).await.unwrap();
        assert_eq!(reach.oldest_ms, oldest_ms, "{case}");
    }
}

#[tokio::test]
async fn the_store_has_the_later_record_of_a_sequence_number() {
    let mut it = Installation::with_attempts(0).await;
    let dropped = it.drop_event("e1").await;
    let waiting = PastEvent {
        seq: dropped.seq,
        id: dropped.id,
        event_type: dropped.event_type,
        state: EventState::Waiting,
        at_ms: 100,
    };
    let archive = FixedArchive { sequence: vec![waiting], ..FixedArchive::default() };
    let page = it.reader(&archive, EXTENT).sequence(&it.endpoint, 0, 10).await.unwrap();
    let states: Vec<_> = page.rows.iter().map(|event| event.state).collect();
    assert_eq!(states, [EventState::Dropped(DropReason::Retries)]);
}

#[tokio::test]
async fn a_skipped_event_has_no_state_if_a_delivery_may_be_missing_from_its_attempts() {
    let it = Installation::with_attempts(0).await;
    let archive = FixedArchive::default();
    let reader = it.reader(&archive, EXTENT);
    let mut skipped = attempt(1);
    skipped.row.outcome = Outcome::Skipped(SkipReason::Unsubscribed);
    for (missing, has_state) in [
        (MissingAttempts::None, true),
        (MissingAttempts::Until(99), true),
        (MissingAttempts::Until(100), false),
        (MissingAttempts::Any, false),
    ] {
        let records = reader.records_with(&it.endpoint.id, &skipped.row.event_id, vec![skipped.clone()], missing).await;
        assert_eq!(records.unwrap().state().is_some(), has_state, "{missing:?}");
    }
}
