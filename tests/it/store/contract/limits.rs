//! The limits of the backlog and the dropped list, resending, and eviction under memory pressure.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use bytes::Bytes;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::EventId;
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, AppendOutcome, Appended};
use recadero_core::store::lease::{Claim, NextStep};
use recadero_core::store::maintenance::Evicted;
use recadero_core::store::records::{ResendFrom, ResendResult};

use crate::store::backends::Open;
use crate::store::store_fixture::{
    HOUR, LEASE, MINUTE, SECOND, StoreFixture, contact, counts, ep, ev, lane, lane_of, ws,
};

promises! {
    beyond_the_limit_of_events_the_oldest_are_dropped,
    the_limits_never_drop_an_event_that_is_retried,
    the_limits_never_drop_a_leased_event,
    the_oldest_event_of_all_lanes_is_dropped,
    a_lane_that_the_limits_emptied_is_not_reported_as_ready,
    the_byte_limit_deletes_dropped_events_first,
    events_dropped_by_the_byte_limit_cannot_be_resent,
    maintenance_drops_events_beyond_the_age_limit,
    one_round_of_maintenance_expires_a_long_backlog_in_several_lane_generations,
    a_lane_whose_events_have_all_expired_is_not_reported_as_ready,
    an_expired_lane_is_not_reported_as_ready_after_a_step_back_of_the_clock,
    the_age_limit_drops_no_event_that_is_leased_or_retried,
    the_dropped_list_keeps_the_newest_events,
    dropped_events_are_kept_for_their_retention,
    an_id_that_is_dropped_again_replaces_the_earlier_event,
    resending_moves_a_dropped_event_to_its_lane_once,
    recovered_events_have_the_requested_order,
    resending_copies_a_delivered_event,
    a_delivered_event_is_not_copied_again_while_its_copy_waits,
    a_delivered_event_is_not_copied_again_while_an_earlier_copy_waits,
    a_resent_event_goes_to_the_lane_of_its_contact_in_the_newest_lane_generation,
    resending_an_unknown_event_has_no_effect,
    the_gauges_show_the_backlog_and_the_endpoints_by_status,
    maintenance_reports_the_age_of_the_oldest_event_overall_and_at_enabled_endpoints,
    maintenance_reports_inactive_endpoints_as_eviction_candidates,
    eviction_drops_the_oldest_waiting_events_and_never_a_current_one,
    eviction_deletes_dropped_events_first,
    eviction_takes_nothing_from_an_active_endpoint,
}

async fn fixture_with_limits(
    open: &Open,
    change: impl FnOnce(&mut recadero_core::settings::policy::Limits),
) -> StoreFixture {
    let mut policy = Policy::default();
    change(&mut policy.limits);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture
}

async fn publish_bytes(fixture: &StoreFixture, id: &str, bytes: usize) -> Appended {
    let event = Append { body: Bytes::from(vec![b'x'; bytes]), ..fixture.event("w", id, None).await };
    fixture.append(&[event]).await
}

fn ids(names: &[&str]) -> Vec<EventId> {
    names.iter().map(|name| ev(name)).collect()
}

async fn resend(fixture: &StoreFixture, from: ResendFrom, names: &[&str]) -> ResendResult {
    fixture.store.resend(&ws("w"), &ep("ep_a"), from, &ids(names)).await.expect("resend")
}

async fn beyond_the_limit_of_events_the_oldest_are_dropped(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 3).await;
    assert_eq!(fixture.publish(&["1", "2", "3"]).await.dropped, []);
    let appended = fixture.publish(&["4", "5"]).await;
    assert_eq!(counts(&appended.dropped), [(DropReason::BacklogEvents, 2)]);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 3);
    let dropped = fixture.dropped("ep_a").await;
    let dropped: Vec<_> = dropped.iter().map(|it| (it.event.id.as_str(), it.reason)).collect();
    assert_eq!(dropped, [("1", DropReason::BacklogEvents), ("2", DropReason::BacklogEvents)]);
    assert_eq!(fixture.deliver_all().await, ["3", "4", "5"]);
}

async fn the_limits_never_drop_an_event_that_is_retried(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 2).await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.publish(&["2", "3", "4"]).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2", "3"]);
    fixture.advance(30 * SECOND);
    assert_eq!(fixture.deliver_all().await, ["1", "4"]);
}

async fn the_limits_never_drop_a_leased_event(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 1).await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(counts(&fixture.publish(&["2"]).await.dropped), [(DropReason::BacklogEvents, 1)]);
    fixture.advance(LEASE);
    assert_eq!(counts(&fixture.publish(&["3"]).await.dropped), [(DropReason::BacklogEvents, 1)]);
    assert_eq!(fixture.lease(&lane("ep_a")).await.seq, lease.seq);
}

async fn the_oldest_event_of_all_lanes_is_dropped(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("odd-1", 3).await;
    fixture.publish_for_contact("even-1", 2).await;
    fixture.publish_for_contact("even-2", 2).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["odd-1"]);
    assert!(matches!(fixture.claim(&lane_of("w", "ep_a", 1, 1)).await, Claim::Unavailable), "the lane is idle again");
    assert_eq!(fixture.deliver_all().await, ["even-1", "even-2"]);
}

async fn a_lane_that_the_limits_emptied_is_not_reported_as_ready(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 2).await;
    let odd = fixture.event("w", "odd", contact(3)).await;
    let even = fixture.event("w", "even", contact(2)).await;
    assert_eq!(fixture.append(&[odd, even]).await.ready, [lane_of("w", "ep_a", 1, 0)]);
}

async fn the_byte_limit_deletes_dropped_events_first(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| {
        (limits.backlog_events, limits.backlog_bytes) = (2, 100);
    })
    .await;
    for id in ["1", "2", "3", "4"] {
        assert!(publish_bytes(&fixture, id, 25).await.dropped.len() <= 1);
    }
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1", "2"]);
    let appended = publish_bytes(&fixture, "5", 26).await;
    assert_eq!(
        counts(&appended.dropped),
        [(DropReason::BacklogEvents, 1)],
        "deleted events of the dropped list are not counted again"
    );
    assert_eq!(fixture.dropped_ids("ep_a").await, ["3"], "1 and 2 were deleted");
    assert_eq!(fixture.deliver_all().await, ["4", "5"]);
}

async fn events_dropped_by_the_byte_limit_cannot_be_resent(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_bytes = 100).await;
    publish_bytes(&fixture, "1", 50).await;
    publish_bytes(&fixture, "2", 50).await;
    // A backlog may exceed its limit by 1 %.
    assert_eq!(counts(&publish_bytes(&fixture, "3", 2).await.dropped), [(DropReason::BacklogBytes, 1)]);
    assert_eq!(fixture.dropped_ids("ep_a").await, [] as [&str; 0]);
    assert_eq!(fixture.deliver_all().await, ["2", "3"]);
}

async fn maintenance_drops_events_beyond_the_age_limit(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_age = HOUR).await;
    fixture.publish(&["1"]).await;
    fixture.advance(MINUTE);
    fixture.publish(&["2"]).await;
    fixture.advance(59 * MINUTE - Duration::from_millis(1));
    assert_eq!(fixture.run_maintenance().await.dropped, []);
    fixture.advance(Duration::from_millis(1));
    assert_eq!(counts(&fixture.run_maintenance().await.dropped), [(DropReason::BacklogAge, 1)]);
    assert_eq!(fixture.dropped("ep_a").await[0].reason, DropReason::BacklogAge);
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn one_round_of_maintenance_expires_a_long_backlog_in_several_lane_generations(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_age = HOUR).await;
    fixture.publish(&["first"]).await;
    fixture.change_lanes("ep_a", 2).await;
    for number in 0..500 {
        fixture.publish_for_contact(&number.to_string(), number).await;
    }
    fixture.advance(59 * MINUTE);
    fixture.publish(&["young"]).await;
    fixture.advance(MINUTE);
    let round = fixture.run_maintenance().await;
    assert_eq!(counts(&round.dropped), [(DropReason::BacklogAge, 501)]);
    assert_eq!(Duration::from_millis(round.oldest_ms), MINUTE);
    assert_eq!(round.memory.len(), 1, "the endpoint is measured");
    assert_eq!(fixture.deliver_all().await, ["young"]);
}

async fn a_lane_whose_events_have_all_expired_is_not_reported_as_ready(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_age = HOUR).await;
    fixture.publish(&["first"]).await;
    fixture.change_lanes("ep_a", 2).await;
    for number in 0..500 {
        fixture.publish_for_contact(&number.to_string(), number).await;
    }
    fixture.advance(MINUTE);
    fixture.publish_for_contact("young", 1).await;
    fixture.advance(59 * MINUTE);
    assert_eq!(fixture.run_maintenance().await.ready, [lane_of("w", "ep_a", 2, 1)]);
}

async fn an_expired_lane_is_not_reported_as_ready_after_a_step_back_of_the_clock(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_age = HOUR).await;
    fixture.publish(&["1"]).await;
    fixture.advance(2 * HOUR);
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.store.give_back_one(&lease.lane, lease.token).await.expect("give_back");
    fixture.clock.step(-600_000);
    let round = fixture.run_maintenance().await;
    assert_eq!(counts(&round.dropped), [(DropReason::BacklogAge, 1)]);
    assert_eq!(round.ready, []);
}

async fn the_age_limit_drops_no_event_that_is_leased_or_retried(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_age = 10 * SECOND).await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(10 * SECOND);
    assert_eq!(counts(&fixture.run_maintenance().await.dropped), [(DropReason::BacklogAge, 1)], "only event 2");
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2"]);
    fixture.fail(&lease).await;
    fixture.advance(HOUR);
    assert_eq!(fixture.run_maintenance().await.dropped, [], "the event has been attempted");

    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    fixture.publish(&["3"]).await;
    fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE);
    assert_eq!(
        counts(&fixture.run_maintenance().await.dropped),
        [(DropReason::BacklogAge, 1)],
        "the lease has ended without a commit"
    );
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
}

async fn the_dropped_list_keeps_the_newest_events(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| {
        (limits.backlog_events, limits.dropped_events) = (1, 2);
    })
    .await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2", "3"]);
}

async fn dropped_events_are_kept_for_their_retention(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| {
        (limits.backlog_events, limits.dropped_retention) = (1, HOUR);
    })
    .await;
    fixture.publish(&["1", "2"]).await;
    fixture.advance(MINUTE);
    fixture.publish(&["3"]).await;
    fixture.advance(59 * MINUTE - Duration::from_millis(1));
    fixture.run_maintenance().await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1", "2"]);
    fixture.advance(Duration::from_millis(1));
    fixture.run_maintenance().await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2"]);
}

async fn an_id_that_is_dropped_again_replaces_the_earlier_event(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 1).await;
    fixture.publish(&["1", "2"]).await;
    let earlier = fixture.dropped("ep_a").await[0].seq;
    fixture.advance(2 * HOUR);
    fixture.publish(&["1"]).await;
    fixture.publish(&["3"]).await;
    let dropped = fixture.dropped("ep_a").await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2", "1"], "in the order of their sequence numbers");
    assert!(dropped[1].seq > earlier);
    assert_eq!(dropped[1].dropped_ms, fixture.now_ms());
}

async fn resending_moves_a_dropped_event_to_its_lane_once(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 1).await;
    fixture.publish(&["1", "2"]).await;
    let before = fixture.dropped("ep_a").await.remove(0);
    fixture.deliver_all().await;
    fixture.advance(HOUR);
    let resent = resend(&fixture, ResendFrom::Dropped, &["1"]).await;
    assert_eq!((resent.done, resent.ready), (vec![true], vec![lane("ep_a")]));
    assert_eq!(resend(&fixture, ResendFrom::Dropped, &["1"]).await.done, [false]);
    assert_eq!(fixture.dropped_ids("ep_a").await, [] as [&str; 0]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(lease.seq > before.seq && lease.event.resend);
    assert_eq!((lease.event.at_ms, lease.retry_cycle, lease.attempt), (fixture.now_ms(), 1, 1));
    assert_eq!((&lease.event.id, &lease.event.body), (&before.event.id, &before.event.body));
    fixture.deliver(&lease).await;
    assert_eq!(fixture.deliver_all().await, [] as [&str; 0]);
}

async fn recovered_events_have_the_requested_order(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 3).await;
    fixture.publish(&["1", "2", "3", "4", "5", "6"]).await;
    let resent = resend(&fixture, ResendFrom::Dropped, &["1", "none", "2", "3", "2"]).await;
    assert_eq!(resent.done, [true, false, true, true, false]);
    assert_eq!(resent.ready, []);
    assert_eq!(fixture.deliver_all().await, ["4", "5", "6", "1", "2", "3"]);
}

async fn resending_copies_a_delivered_event(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.log_payloads = 2).await;
    fixture.publish(&["1", "2", "3"]).await;
    fixture.deliver_all().await;
    let resent = resend(&fixture, ResendFrom::Kept, &["1", "3", "2"]).await;
    assert_eq!(resent.done, [false, true, true], "the payload of event 1 is no longer kept");
    assert_eq!(fixture.publish(&["3"]).await.outcomes, [AppendOutcome::Duplicate]);
    assert_eq!(fixture.deliver_all().await, ["3", "2"]);
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["3"]).await.done, [true], "the payload is still kept");
    assert_eq!(fixture.deliver_all().await, ["3"]);
}

async fn a_delivered_event_is_not_copied_again_while_its_copy_waits(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    for (id, hash) in [("1", 1), ("2", 2), ("3", 3)] {
        fixture.publish_for_contact(id, hash).await;
    }
    fixture.deliver_all().await;
    fixture.publish_for_contact("4", 1).await;
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["1", "2", "1"]).await.done, [true; 3]);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 3);
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["3", "2", "1"]).await.done, [true; 3]);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 4, "only event 3 was copied");

    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    assert_eq!(lease.event.id, ev("2"));
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["2"]).await.done, [true], "an attempt is in progress");
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    assert_eq!(fixture.deliver_all().await, ["4", "1", "3"]);

    assert_eq!(resend(&fixture, ResendFrom::Kept, &["2"]).await.done, [true]);
    fixture.disable("ep_a").await;
    fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["2"]).await.done, [true], "the copy was discarded");
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn a_delivered_event_is_not_copied_again_while_an_earlier_copy_waits(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 2).await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    fixture.advance(2 * HOUR);
    fixture.publish(&["1", "2", "3"]).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1"], "another event with the same id");
    fixture.deliver_all().await;

    assert_eq!(resend(&fixture, ResendFrom::Kept, &["1"]).await.done, [true]);
    fixture.lease(&lane("ep_a")).await;
    assert_eq!(resend(&fixture, ResendFrom::Dropped, &["1"]).await.done, [true]);
    fixture.publish(&["4", "5"]).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1", "4"], "the limits drop the later copy");
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["1"]).await.done, [true]);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
}

async fn a_resent_event_goes_to_the_lane_of_its_contact_in_the_newest_lane_generation(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    fixture.publish_for_contact("1", 3).await;
    fixture.deliver_all().await;
    fixture.publish_for_contact("2", 3).await;
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(resend(&fixture, ResendFrom::Kept, &["1"]).await.ready, [], "the older lane generation is not empty");
    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(fixture.lease(&lane_of("w", "ep_a", 2, 3)).await.event.id, ev("1"));
}

async fn resending_an_unknown_event_has_no_effect(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    fixture.publish(&["1"]).await;
    for from in [ResendFrom::Kept, ResendFrom::Dropped] {
        assert_eq!(
            resend(&fixture, from, &["1"]).await,
            ResendResult { done: vec![false], ready: vec![], is_spilled: false }
        );
        let missing = fixture.store.resend(&ws("w"), &ep("ep_none"), from, &ids(&["1", "2"])).await.expect("resend");
        assert_eq!(missing.done, [false, false]);
    }
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 1);
}

async fn the_gauges_show_the_backlog_and_the_endpoints_by_status(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    assert_eq!(fixture.run_maintenance().await.oldest_ms, 0);
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1"]).await;
    fixture.advance(3 * SECOND);
    fixture.publish(&["2"]).await;
    fixture.advance(SECOND);
    fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_b").await;
    let (step, stats) = (fixture.run_maintenance().await, fixture.partition_stats().await);
    assert_eq!((stats.backlog_events, step.oldest_ms), (4, 4_000));
    assert_eq!(stats.endpoints, [(EndpointStatus::Enabled, 1), (EndpointStatus::Disabled, 1)]);
    fixture.set_plan("w", "none").await;
    assert_eq!(fixture.partition_stats().await.endpoints, [(EndpointStatus::Paused, 2)]);
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.expect("delete_endpoint");
    assert_eq!(fixture.partition_stats().await.backlog_events, 2);
}

/// The eviction candidates that a round of maintenance reports, with the bytes that can be evicted.
async fn candidates(fixture: &StoreFixture) -> Vec<(String, u64)> {
    let mut candidates: Vec<_> = fixture
        .run_maintenance()
        .await
        .eviction_candidates
        .into_iter()
        .map(|candidate| (candidate.endpoint.to_string(), candidate.bytes))
        .collect();
    candidates.sort();
    candidates
}

async fn evict(fixture: &StoreFixture, bytes: u64) -> (u64, u64) {
    let candidate = EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep("ep_a") };
    let evicted = fixture.store.evict(&candidate, bytes).await.expect("evict");
    (evicted.freed_bytes, evicted.dropped)
}

async fn maintenance_reports_the_age_of_the_oldest_event_overall_and_at_enabled_endpoints(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    let oldest = async || {
        let step = fixture.run_maintenance().await;
        (step.oldest_ms, step.oldest_enabled_ms)
    };
    assert_eq!(oldest().await, (0, 0), "there are no events");
    fixture.publish(&["1"]).await;
    fixture.advance(2 * SECOND);
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["2"]).await;
    fixture.advance(SECOND);
    assert_eq!(oldest().await, (3_000, 3_000));
    fixture.disable("ep_a").await;
    assert_eq!(oldest().await, (3_000, 1_000), "events of disabled endpoints are excluded");
    fixture.set_plan("w", "none").await;
    assert_eq!(oldest().await, (3_000, 0), "events of paused endpoints are excluded");
    fixture.set_plan("w", "advanced").await;
    fixture.enable("ep_a").await;
    assert_eq!(oldest().await, (3_000, 3_000));
}

async fn maintenance_reports_inactive_endpoints_as_eviction_candidates(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    fixture.create_endpoint("ep_b", 2).await;
    for (id, hash) in [("1", 2), ("2", 3)] {
        let event = Append { body: Bytes::from_static(b"{1234567}"), ..fixture.event("w", id, contact(hash)).await };
        fixture.append(&[event]).await;
    }
    assert_eq!(candidates(&fixture).await, [], "all endpoints are healthy");
    for lane in [lane("ep_a"), lane_of("w", "ep_b", 1, 0)] {
        fixture.fail(&fixture.lease(&lane).await).await;
    }
    assert_eq!(
        candidates(&fixture).await,
        [("ep_a".to_owned(), 18)],
        "one lane of the other endpoint is still healthy"
    );
    fixture.fail(&fixture.lease(&lane_of("w", "ep_b", 1, 1)).await).await;
    assert_eq!(candidates(&fixture).await, [("ep_a".to_owned(), 18), ("ep_b".to_owned(), 18)]);
    fixture.advance(MINUTE);
    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(candidates(&fixture).await, [("ep_b".to_owned(), 18)]);
    fixture.disable("ep_a").await;
    assert_eq!(candidates(&fixture).await, [("ep_a".to_owned(), 9), ("ep_b".to_owned(), 18)]);
}

async fn eviction_drops_the_oldest_waiting_events_and_never_a_current_one(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    for id in ["1", "2", "3", "4"] {
        publish_bytes(&fixture, id, 10).await;
    }
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(evict(&fixture, 11).await, (20, 2), "2 and 3");
    assert_eq!(fixture.dropped_ids("ep_a").await, [] as [&str; 0], "evicted events cannot be resent");
    assert_eq!(evict(&fixture, 1_000).await, (10, 1));
    assert_eq!(evict(&fixture, 1_000).await, (0, 0), "event 1 is current");
    fixture.advance(MINUTE);
    let notices = fixture.notices().await;
    let drops: Vec<_> = notices.iter().map(|it| (it.notice.reason.as_str(), it.notice.count)).collect();
    assert_eq!(drops, [("dropped", None), ("dropped", None), ("backlog_bytes", Some(3))], "the owner is warned too");
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn eviction_deletes_dropped_events_first(open: &Open) {
    let fixture = fixture_with_limits(open, |limits| limits.backlog_events = 2).await;
    for id in ["1", "2", "3", "4"] {
        publish_bytes(&fixture, id, 10).await;
    }
    fixture.disable("ep_a").await;
    assert_eq!(evict(&fixture, 10).await, (10, 0), "event 1 was in the dropped list");
    assert_eq!(fixture.dropped_ids("ep_a").await, ["2"]);
    assert_eq!(evict(&fixture, 20).await, (20, 1));
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["4"]);
}

async fn eviction_takes_nothing_from_an_active_endpoint(open: &Open) {
    let fixture = fixture_with_limits(open, |_| {}).await;
    fixture.publish(&["1", "2"]).await;
    assert_eq!(evict(&fixture, 1_000).await, (0, 0));
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.advance(MINUTE);
    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(evict(&fixture, 1_000).await, (0, 0), "the endpoint is healthy again");
    let unknown = EvictionCandidate { bytes: 1, workspace: ws("w"), endpoint: ep("ep_none") };
    assert_eq!(fixture.store.evict(&unknown, 1).await.expect("evict"), Evicted::default());
    assert_eq!(fixture.deliver_all().await, ["2"]);
}
