//! The warnings that an endpoint drops events, and that dropped events expire.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::ResendFrom;
use recadero_core::store::seek::Seek;
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, SECOND, StoreFixture, ep, ev, failed, lane, ws};

promises! {
    the_owner_is_warned_at_the_first_drop_and_then_at_most_once_a_day,
    the_owner_is_warned_once_a_day_before_dropped_events_expire,
    there_is_no_warning_of_events_that_were_discarded_or_recovered,
    the_losses_of_each_outage_are_counted_beyond_its_end_and_told_once,
    the_count_of_an_outage_outlasts_a_step_back_of_the_clock,
    a_disabled_endpoint_warns_once_at_half_of_its_limit_at_the_first_drop_and_at_the_first_loss,
    a_burst_that_fills_a_backlog_and_loses_events_causes_one_warning,
    events_that_have_expired_cause_no_warning_of_a_filling_backlog,
    a_dropped_event_is_lost_to_another_with_its_id_but_not_to_its_own_copy,
}

/// Runs maintenance, and returns the warnings that are then mailed, with their counts.
async fn warnings(fixture: &StoreFixture) -> Vec<(String, Option<u64>)> {
    fixture.run_maintenance().await;
    let mails = fixture.settle_notices().await.into_iter().filter(|it| it.channel == Channel::Mail);
    mails.map(|it| it.notice).filter(|it| it.kind == NoticeKind::Warning).map(|it| (it.reason, it.count)).collect()
}

async fn the_owner_is_warned_at_the_first_drop_and_then_at_most_once_a_day(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for (wait, count) in [(SECOND, 1), (24 * HOUR - SECOND, 0), (SECOND, 1)] {
        fixture.advance(wait);
        fixture.fail_times("ep_a", 2).await;
        assert_eq!(warnings(&fixture).await, vec![("dropped".to_owned(), None); count]);
    }
}

async fn the_owner_is_warned_once_a_day_before_dropped_events_expire(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 2).await;
    fixture.disable("ep_a").await;
    fixture.settle_notices().await;
    for (wait, count) in [(48 * HOUR - SECOND, 0), (SECOND, 1), (HOUR, 0), (48 * HOUR, 0)] {
        fixture.advance(wait);
        assert_eq!(warnings(&fixture).await, vec![("expiring".to_owned(), Some(2)); count]);
    }
}

async fn there_is_no_warning_of_events_that_were_discarded_or_recovered(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let (workspace, endpoint) = (ws("w"), ep("ep_a"));
    fixture.fail_times("ep_a", 1).await;
    fixture.settle_notices().await;
    let dropped = fixture.store.dropped(&workspace, &endpoint, Seek::First, 1).await.expect("dropped");
    let ids = [dropped[0].event.id.clone()];
    fixture.store.resend(&workspace, &endpoint, ResendFrom::Dropped, &ids).await.expect("resend");
    fixture.disable("ep_a").await;
    assert_eq!(fixture.store.enable_fully(&workspace, &endpoint, true).await.expect("enable"), Some(1));
    fixture.advance(60 * HOUR);
    assert_eq!(warnings(&fixture).await, []);
}

async fn the_losses_of_each_outage_are_counted_beyond_its_end_and_told_once(open: &Open) {
    let mut policy = Policy { gentle_enable: false, ..Policy::default() };
    (policy.limits.backlog_events, policy.limits.dropped_events) = (1, 0);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let (workspace, endpoint) = (ws("w"), ep("ep_a"));
    for lost in [5, 2] {
        fixture.disable("ep_a").await;
        for number in 0..=lost {
            fixture.advance(SECOND);
            fixture.publish_for_contact(&format!("{lost}-{number}"), 1).await;
            assert_eq!(warnings(&fixture).await.len(), usize::from(number == 1));
        }
        fixture.store.enable_fully(&workspace, &endpoint, false).await.expect("enable");
        fixture.commit(&fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Delivered)).await;
        fixture.run_maintenance().await;
        let loss = fixture.endpoint(endpoint.as_str()).await.loss.expect("a count");
        assert_eq!((loss.events, loss.last_ms - loss.since_ms), (lost, lost * 1_000));
    }
}

async fn the_count_of_an_outage_outlasts_a_step_back_of_the_clock(open: &Open) {
    let mut policy = Policy { gentle_enable: false, ..Policy::default() };
    (policy.limits.backlog_events, policy.limits.dropped_events) = (3, 0);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    fixture.clock.step(-3_600_000);
    fixture.publish(&["5"]).await;
    fixture.enable("ep_a").await;
    fixture.publish(&["6"]).await;
    assert_eq!(lost(&fixture).await, 3);
}

async fn a_disabled_endpoint_warns_once_at_half_of_its_limit_at_the_first_drop_and_at_the_first_loss(open: &Open) {
    let mut policy = Policy::default();
    (policy.limits.backlog_events, policy.limits.dropped_events) = (8, 2);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_a").await;
    for number in 1..=13 {
        fixture.publish_for_contact(&format!("first-{number}"), 1).await;
        fixture.advance(2 * SECOND);
        let expected = match number {
            4 => vec![("behind".to_owned(), Some(4))],
            9 | 11 => vec![("dropped".to_owned(), None)],
            _ => Vec::new(),
        };
        assert_eq!(warnings(&fixture).await, expected, "event {number}");
    }
    assert_eq!([fixture.store.take_overflowed(), fixture.store.take_overflowed()], [3, 0]);

    fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
    assert_eq!(warnings(&fixture).await, []);
    for number in 1..=4 {
        fixture.publish_for_contact(&format!("second-{number}"), 1).await;
    }
    assert_eq!(warnings(&fixture).await, [("behind".to_owned(), Some(4))], "a new backlog has its own warning");
}

async fn a_burst_that_fills_a_backlog_and_loses_events_causes_one_warning(open: &Open) {
    let mut policy = Policy::default();
    (policy.limits.backlog_events, policy.limits.dropped_events) = (1, 2);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_a").await;
    for number in 0..6 {
        fixture.publish_for_contact(&format!("e{number}"), 1).await;
        fixture.advance(SECOND / 4);
    }
    fixture.advance(2 * SECOND);
    assert_eq!(lost(&fixture).await, 3);
    assert_eq!(warnings(&fixture).await, [("dropped".to_owned(), None)]);
}

async fn events_that_have_expired_cause_no_warning_of_a_filling_backlog(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 600;
    policy.limits.backlog_age = HOUR;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 1).await;
    for number in 0..550 {
        fixture.publish(&[number.to_string().as_str()]).await;
    }
    fixture.advance(HOUR);
    assert_eq!(warnings(&fixture).await, vec![("dropped".to_owned(), None); 2]);
}

async fn a_dropped_event_is_lost_to_another_with_its_id_but_not_to_its_own_copy(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish_for_contact("e", 1).await;
    fixture.deliver_all().await;
    for _ in 0..2 {
        fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("e")]).await.expect("resend");
        drop_head(&fixture).await;
    }
    assert_eq!(lost(&fixture).await, 0);

    for expected in 0..3 {
        fixture.advance(2 * fixture.policy.limits.dedupe_window);
        fixture.publish_for_contact("reused", 1).await;
        drop_head(&fixture).await;
        assert_eq!(lost(&fixture).await, expected);
    }
    assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 2);
}

async fn drop_head(fixture: &StoreFixture) {
    let mut commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, failed());
    commit.next = AfterFailure::Drop;
    fixture.commit(&commit).await;
}

async fn lost(fixture: &StoreFixture) -> u64 {
    fixture.endpoint("ep_a").await.loss.map_or(0, |loss| loss.events)
}
