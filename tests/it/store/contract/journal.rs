//! The journal of a partition.

use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{AppendOptions, AppendOutcome, ReservedPermits};
use recadero_core::store::journal::{Erased, Marked};

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, StoreFixture, ep, partition_of, ws};

promises! {
    cutting_a_workspace_leaves_the_records_of_others_in_their_places,
    a_journal_is_read_from_any_record_that_it_still_has,
    a_gap_covers_its_records_although_the_clock_has_stepped_back,
    a_deleted_workspace_gets_no_records_until_it_is_created_again,
    a_workspace_that_was_never_set_up_gets_records_until_it_is_erased,
    a_store_that_never_had_an_archive_records_no_erasure,
}

/// The archive recognises a record that it has already by its place within its millisecond.
async fn cutting_a_workspace_leaves_the_records_of_others_in_their_places(open: &Open) {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let (fixture, partition) = (StoreFixture::open_with(open, policy).await, partition_of("w"));
    let other = (0..100).map(|number| format!("n{number}")).find(|name| partition_of(name) == partition).unwrap();
    fixture.create_endpoint("ep_a", 1).await;
    fixture.set_plan(&other, "advanced").await;
    fixture.store.put_endpoint(&ws(&other), &ep("ep_b"), &endpoint_config(1, 1)).await.expect("put_endpoint");
    for (workspace, id) in [("w", "1"), (other.as_str(), "2"), ("w", "3")] {
        fixture.append(&[fixture.event(workspace, id, None).await]).await;
    }
    fixture.advance(MINUTE);

    let journal = fixture.store.journal().expect("the archive is on");
    assert_eq!(journal.cut_journal_of(&ws("w"), 0).await.expect("cut_journal_of"), 2);
    let part = journal.read_journal(partition).await.expect("read_journal");
    let owners: Vec<_> = part.records.iter().map(|(_, record)| record.workspace().cloned()).collect();
    assert_eq!(owners, [None, Some(ws(&other)), None], "the order within the millisecond does not matter");

    for (workspace, id) in [(other.as_str(), "4"), ("w", "5")] {
        fixture.append(&[fixture.event(workspace, id, None).await]).await;
        journal.cut_journal_of(&ws("w"), 0).await.expect("cut_journal_of");
    }
    let part = journal.read_journal(partition).await.expect("read_journal");
    let last = part.records.last().map(|(at_ms, record)| (*at_ms, record.workspace()));
    assert_eq!(last, Some((fixture.now_ms(), None)), "a cut within the millisecond does not matter");
}

async fn a_journal_is_read_from_any_record_that_it_still_has(open: &Open) {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let (fixture, partition) = (StoreFixture::open_with(open, policy).await, partition_of("w"));
    let journal = fixture.store.journal().expect("the archive is on");
    fixture.create_endpoint("ep_a", 1).await;
    fixture.append(&[fixture.event("w", "0", None).await]).await;
    let part = journal.read_journal(partition).await.expect("read_journal");
    journal.trim_journal(partition, &part, 77).await.expect("trim_journal");
    fixture.append(&[fixture.event("w", "1", None).await, fixture.event("w", "2", None).await]).await;

    let all = journal.read_journal(partition).await.expect("read_journal").records;
    for (first, expected, has_more) in
        [(None, &all[..], false), (Some(0), &[], true), (Some(2), &all[1..], false), (Some(3), &[], false)]
    {
        let slice = journal.read_journal_slice(partition, first, None).await.expect("read_journal_from");
        assert_eq!((&slice.records[..], slice.has_more), (expected, has_more), "from {first:?}");
        assert_eq!((slice.start.removed, slice.start.position, slice.now_ms), (1, 77, fixture.now_ms()));
    }
}

async fn a_gap_covers_its_records_although_the_clock_has_stepped_back(open: &Open) {
    for only_workspace in [false, true] {
        let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
        let (fixture, partition) = (StoreFixture::open_with(open, policy).await, partition_of("w"));
        let journal = fixture.store.journal().expect("the archive is on");
        fixture.create_endpoint("ep_a", 1).await;
        fixture.publish(&["1"]).await;
        let latest_ms = fixture.now_ms();
        fixture.clock.step(-60_000);
        fixture.publish(&["2"]).await;

        if only_workspace {
            journal.cut_journal_of(&ws("w"), 0).await.expect("cut_journal_of");
        } else {
            journal.cut_journal(partition, 0).await.expect("cut_journal");
        }
        let gap = journal.read_journal(partition).await.expect("read_journal").gap.expect("a gap");
        assert_eq!((gap.since_ms, gap.until_ms, gap.records), (fixture.now_ms(), latest_ms, 2));
    }
}

/// Appends an event without lanes, as a router that keeps all events does. Returns whether the journal has got it.
async fn is_kept(fixture: &StoreFixture, workspace: &str, id: &str) -> bool {
    let journal = fixture.store.journal().expect("the archive is on");
    let records = async || journal.read_journal(partition_of(workspace)).await.expect("read_journal").records.len();
    let before = records().await;
    let event = fixture.event(workspace, id, None).await;
    let options =
        AppendOptions { kept_types: [(ws(workspace), event.event_type.clone())].into(), ..AppendOptions::default() };
    let appender = fixture.store.open_appender().await.expect("open_appender");
    let appended = appender.append(&[event], ReservedPermits::NONE, &options).await.expect("append");
    assert_eq!(appended.outcomes, [AppendOutcome::Unmatched]);
    let kept = records().await - before;
    assert_eq!(kept + appended.of_deleted_workspaces.len(), 1, "{id} is either kept or counted");
    kept == 1
}

async fn a_deleted_workspace_gets_no_records_until_it_is_created_again(open: &Open) {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace");
    fixture.run_maintenance().await;
    assert!(!is_kept(&fixture, "w", "1").await);
    fixture.set_plan("w", "advanced").await;
    assert!(is_kept(&fixture, "w", "2").await);

    fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace");
    assert!(!is_kept(&fixture, "w", "3").await);
    fixture.create_endpoint("ep_a", 1).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    assert!(is_kept(&fixture, "w", "4").await, "deleting its last endpoint does not delete a workspace");
}

async fn a_workspace_that_was_never_set_up_gets_records_until_it_is_erased(open: &Open) {
    let policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    let fixture = StoreFixture::open_with(open, policy).await;
    assert_eq!(fixture.store.delete_workspace(&ws("new")).await.expect("delete_workspace"), None);
    assert!(is_kept(&fixture, "new", "1").await);
    for workspace in [ws("new"), ws("w")] {
        assert_eq!(
            fixture.store.mark_erased(&workspace, &Erased::Workspace).await.expect("mark_erased"),
            Marked::Recorded
        );
        assert_eq!(fixture.store.token_generation(&workspace).await.expect("token_generation"), fixture.now_ms());
    }
    assert!(!is_kept(&fixture, "new", "2").await);
    assert!(is_kept(&fixture, "w", "2").await, "a workspace that exists does not count as deleted");
    fixture.set_plan("new", "advanced").await;
    assert!(is_kept(&fixture, "new", "3").await);
}

async fn a_store_that_never_had_an_archive_records_no_erasure(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    assert_eq!(fixture.store.mark_erased(&ws("w"), &Erased::Workspace).await.expect("mark_erased"), Marked::Unneeded);
    assert_eq!(fixture.store.token_generation(&ws("w")).await.expect("token_generation"), 0);
}
