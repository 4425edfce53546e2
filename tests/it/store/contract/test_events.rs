//! The rows of test events in the attempts log.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::store::records::{Attempt, AttemptRow};

use crate::store::backends::Open;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, ev, failed, lane, ws};

promises! {
    a_test_event_is_in_the_log_and_counts_nowhere,
    a_test_event_that_is_recorded_twice_is_logged_once,
}

/// An endpoint that has delivered one event, and the row of a test event that has failed.
async fn fixture_and_row(open: &Open) -> (StoreFixture, AttemptRow) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let row =
        AttemptRow { event_id: ev("test-1"), contact: None, ..(*fixture.commit_of(&lease, failed()).row).clone() };
    fixture.deliver(&lease).await;
    fixture.advance(SECOND);
    (fixture, row)
}

async fn a_test_event_is_in_the_log_and_counts_nowhere(open: &Open) {
    let (fixture, row) = fixture_and_row(open).await;
    let (store, workspace, endpoint) = (&fixture.store, ws("w"), ep("ep_a"));
    let counted = async || {
        let stats = store.stats(&workspace, &endpoint).await.expect("stats");
        let history = store.history(&workspace, &endpoint, 0, 10).await.expect("history");
        (fixture.endpoint("ep_a").await, store.quota(&workspace).await.expect("quota"), stats, history)
    };
    let before = counted().await;
    let delivered = AttemptRow { event_id: ev("test-2"), outcome: Outcome::Delivered, ..row.clone() };
    assert_eq!(store.record_test(&workspace, &endpoint, &row).await.expect("record_test"), Some(2));
    assert_eq!(store.record_test(&workspace, &endpoint, &delivered).await.expect("record_test"), Some(3));

    let rows = store.attempts(&workspace, &endpoint, None, 10).await.expect("attempts");
    assert_eq!(rows.iter().map(Attempt::is_test).collect::<Vec<_>>(), [true, true, false]);
    assert_eq!(rows[1], Attempt { number: 2, seq: 0, at_ms: fixture.now_ms(), next_attempt_ms: None, row });
    assert_eq!(before.0.last_attempt.as_ref(), Some(&rows[2]));
    let mut after = counted().await;
    assert_eq!(after.0.last_test.take().as_ref(), Some(&rows[0]));
    assert_eq!(after, before);
}

async fn a_test_event_that_is_recorded_twice_is_logged_once(open: &Open) {
    let (fixture, row) = fixture_and_row(open).await;
    let record =
        async |endpoint, row| fixture.store.record_test(&ws("w"), &ep(endpoint), row).await.expect("record_test");
    let other = AttemptRow { event_id: ev("test-2"), ..row.clone() };
    assert_eq!([record("ep_a", &row).await, record("ep_a", &other).await], [Some(2), Some(3)]);
    assert_eq!(record("ep_a", &row).await, Some(2));
    assert_eq!(fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts").len(), 3);
    assert_eq!(record("ep_none", &row).await, None);
}
