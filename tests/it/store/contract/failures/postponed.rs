//! Lanes that wait because of an egress outage.

use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, Lease, Pool, Postponement};
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, lane, ws};

promises! {
    the_speed_of_a_postponed_endpoint_is_not_measured,
    a_postponed_lane_waits_until_it_is_given_back_or_its_wait_runs_out,
    a_postponed_endpoint_can_lose_events_until_it_delivers_or_a_minute_has_passed,
    a_new_url_ends_the_wait_of_a_postponed_lane,
    the_option_keeps_the_events_of_postponed_endpoints,
}

async fn postpone(fixture: &StoreFixture, lease: &Lease) -> bool {
    postpone_with(fixture, lease, true).await
}

async fn postpone_with(fixture: &StoreFixture, lease: &Lease, may_lose_events: bool) -> bool {
    let how = Postponement { wait: 15 * SECOND, may_lose_events };
    fixture.store.postpone(&[(lease.lane.clone(), lease.token)], how).await.expect("postpone")[0]
}

async fn postponed(open: &Open, policy: Policy) -> (StoreFixture, Lease) {
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1", "2", "3", "4", "5", "6"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(postpone(&fixture, &lease).await);
    (fixture, lease)
}

fn candidate() -> EvictionCandidate {
    EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep("ep_a") }
}

async fn loses_event(fixture: &StoreFixture) -> bool {
    let is_reported = fixture.run_maintenance().await.memory[0].footprint.behind > 0;
    assert_eq!(
        fixture.store.evict_behind(&candidate(), 1).await.expect("evict_behind").dropped,
        u64::from(is_reported)
    );
    is_reported
}

async fn a_postponed_lane_waits_until_it_is_given_back_or_its_wait_runs_out(open: &Open) {
    let (fixture, first) = postponed(open, Policy::default()).await;
    fixture.advance(10 * SECOND);
    assert!(postpone(&fixture, &first).await);
    fixture.advance(14 * SECOND);
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    assert!(matches!(fixture.claim(&first.lane).await, Claim::Unavailable));
    fixture.advance(SECOND);
    let second = fixture.lease(&first.lane).await;
    assert_eq!([postpone(&fixture, &first).await, postpone(&fixture, &second).await], [false, true]);
    fixture.store.give_back_one(&second.lane, second.token).await.expect("give_back");
    assert!(!postpone(&fixture, &second).await, "an extension that arrives late changes nothing");
    let third = fixture.lease(&first.lane).await;
    assert_eq!((third.event.id.as_str(), third.attempt, fixture.quota_used().await), ("1", 1, 0));
}

async fn a_postponed_endpoint_can_lose_events_until_it_delivers_or_a_minute_has_passed(open: &Open) {
    let (fixture, lease) = postponed(open, Policy::default()).await;
    assert_eq!(fixture.store.evict(&candidate(), 1).await.expect("evict").dropped, 0, "it is not inactive");
    assert!(!fixture.store.warn_behind(&candidate()).await.expect("warn_behind"), "its receiver is not slow");
    assert!(loses_event(&fixture).await);
    assert!(postpone_with(&fixture, &lease, false).await && !loses_event(&fixture).await);
    assert!(postpone(&fixture, &lease).await);
    fixture.advance(60 * SECOND);
    assert!(!loses_event(&fixture).await);
    assert!(postpone(&fixture, &lease).await);
    fixture.advance(15 * SECOND);
    let lease = fixture.lease(&lease.lane).await;
    assert!(loses_event(&fixture).await, "the next attempt may hang");
    fixture.deliver(&lease).await;
    assert!(!loses_event(&fixture).await);
}

async fn the_option_keeps_the_events_of_postponed_endpoints(open: &Open) {
    let (fixture, _) = postponed(open, Policy { evict_behind: false, ..Policy::default() }).await;
    assert!(!loses_event(&fixture).await);
}

async fn a_new_url_ends_the_wait_of_a_postponed_lane(open: &Open) {
    let (fixture, _) = postponed(open, Policy::default()).await;
    for (suffix, due) in [("", 0), ("/new", 1)] {
        let mut config = fixture.endpoint("ep_a").await.config;
        config.version += 1;
        config.url += suffix;
        fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
        assert_eq!(fixture.due(Pool::Healthy).await.len(), due);
    }
}

async fn the_speed_of_a_postponed_endpoint_is_not_measured(open: &Open) {
    let (fixture, lease) = postponed(open, Policy::default()).await;
    let is_measured = async || {
        fixture.run_maintenance().await;
        fixture.store.progress(&ws("w"), &ep("ep_a")).await.expect("progress").is_some_and(|it| it.readings.is_some())
    };
    fixture.advance(10 * SECOND);
    assert!(!is_measured().await);
    fixture.store.give_back_one(&lease.lane, lease.token).await.expect("give_back");
    assert!(is_measured().await);
}
