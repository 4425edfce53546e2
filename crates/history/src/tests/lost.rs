//! Whether lost events can be sent again.

use recadero_core::ids::{ContactHash, EventType};
use recadero_core::report::missing::Lost;
use recadero_core::reporting::loss::Loss;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::Store;
use recadero_core::store::records::Workspace;
use recadero_core::store::replays::ReplayState::{Cancelled, Done, Running};
use recadero_core::store::replays::{Replay, ReplayFilter, ReplayState, Selection};
use recadero_core::store::short_forms::ShortForms;

use super::fixtures::{EXTENT, failure, gap};
use super::installation::Installation;
use crate::Extent;
use crate::lost::{self, Payloads};

/// Seven events that were received from 200 on, and lost until 300.
fn lost(payloads: Payloads) -> Lost {
    let loss = Loss {
        events: 7,
        copies: 0,
        unarchived: 0,
        since_ms: 200,
        last_ms: 300,
        last_seq: 9,
        epoch: 1,
        is_told: false,
    };
    lost::of(loss, 0, payloads)
}

fn replay(state: ReplayState, filter: ReplayFilter) -> Replay {
    Replay {
        version: 1,
        id: String::new(),
        filter,
        state,
        created_ms: 900,
        matched: 7,
        resent: 7,
        after: 0,
        until: 0,
        gaps: Vec::new(),
        selection: Selection::default(),
        progress: Default::default(),
    }
}

fn of_archive() -> ReplayFilter {
    ReplayFilter { archive: true, ..ReplayFilter::default() }
}

#[test]
fn the_archive_has_all_some_or_none_of_the_lost_events() {
    let since = |since_ms| Payloads::Kept(Extent { since_ms, ..EXTENT });
    let with_gap = |since_ms, until_ms| Payloads::Kept(EXTENT.with_gap(Some(gap(since_ms, until_ms))));
    for (case, payloads, is_archived, is_incomplete, left_after_replay) in [
        ("no payloads", Payloads::NotKept, false, false, 7),
        ("a damaged journal", Payloads::Unknown, true, true, 7),
        ("it begins with the first", since(200), true, false, 0),
        ("it begins after the first", since(201), true, true, 7),
        ("it begins with the last", since(300), true, true, 7),
        ("it begins after the last", since(301), false, false, 7),
        ("a gap before the first", with_gap(150, 199), true, false, 0),
        ("a gap with the first", with_gap(150, 200), true, true, 7),
        ("a later gap, which can hide an earlier one", with_gap(500, 600), true, true, 7),
    ] {
        let lost = lost(payloads);
        assert_eq!((lost.is_archived, lost.is_archive_incomplete), (is_archived, is_incomplete), "{case}");
        assert_eq!(lost.events_left(true), left_after_replay, "{case}");
        assert_eq!(lost.events_left(false), 7, "{case}");
    }
}

#[test]
fn only_a_finished_replay_of_all_drops_of_the_period_from_the_archive_resends_them() {
    let lost = lost(Payloads::Kept(EXTENT));
    for (state, filter, expected) in [
        (Done, of_archive(), true),
        (Done, ReplayFilter { dropped: Some(true), since_ms: Some(200), until_ms: Some(301), ..of_archive() }, true),
        (Running, of_archive(), false),
        (Cancelled, of_archive(), false),
        (Done, ReplayFilter::default(), false),
        (Done, ReplayFilter { since_ms: Some(201), ..of_archive() }, false),
        (Done, ReplayFilter { until_ms: Some(300), ..of_archive() }, false),
        (Done, ReplayFilter { dropped: Some(false), ..of_archive() }, false),
        (Done, ReplayFilter { reason: Some(DropReason::Retries), ..of_archive() }, false),
        (Done, ReplayFilter { contact: Some(ContactHash::of("1")), ..of_archive() }, false),
        (Done, ReplayFilter { event_types: vec![EventType::trusted("a")], ..of_archive() }, false),
        (Done, ReplayFilter { missed: true, ..of_archive() }, false),
    ] {
        let replay = replay(state, filter);
        assert_eq!(lost.is_resent_by(&replay), expected, "{replay:?}");
    }
}

#[test]
fn only_an_unreadable_journal_leaves_open_whether_payloads_are_kept() {
    assert!(matches!(Payloads::of(Ok(EXTENT)), Payloads::Kept(_)));
    assert!(matches!(Payloads::of(Ok(Extent { has_payloads: false, ..EXTENT })), Payloads::NotKept));
    assert!(matches!(Payloads::of(Err(failure())), Payloads::Unknown));
}

#[tokio::test]
async fn lost_events_are_archived_unless_their_workspace_deletes_payloads() {
    let it = Installation::with_attempts(0).await;
    let store: &dyn Store = &it.store;
    // The store has not recorded when the first event was received.
    let loss = Loss { since_ms: 0, last_ms: it.now_ms, ..lost(Payloads::NotKept).loss };
    for (deletes_payloads, is_archived) in [(false, true), (true, false)] {
        let mut workspace = Workspace::default();
        workspace.retention.deletes_payloads = deletes_payloads;
        store.put_workspace(&it.workspace, &workspace).await.unwrap();
        let lost = lost::read(store, &it.policy, &it.workspace, &it.endpoint, loss).await;
        assert_eq!(lost.is_archived, is_archived);
        assert_eq!(lost.since_ms, it.endpoint.config.created_ms);
    }
}
