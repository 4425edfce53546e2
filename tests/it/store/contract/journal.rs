//! The journal of a partition.

use recadero_core::settings::policy::Policy;

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, StoreFixture, ep, partition_of, ws};

promises! {
    cutting_a_workspace_leaves_the_records_of_others_in_their_places,
    a_journal_is_read_from_any_record_that_it_still_has,
    a_gap_covers_its_records_although_the_clock_has_stepped_back,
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
    assert_eq!(owners, [None, Some(ws(&other))]);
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
        let slice = journal.read_journal_from(partition, first).await.expect("read_journal_from");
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
