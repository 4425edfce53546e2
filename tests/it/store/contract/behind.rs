//! Endpoints that fall behind because of their own rate or receiver, and what their owners are told of evictions.

use std::sync::Arc;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::report::Footprint;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::{AttemptRow, Config};

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, SECOND, StoreFixture, ep, lane, lane_of, ws};

promises! {
    an_endpoint_is_behind_if_its_rate_needs_more_than_a_minute,
    an_endpoint_is_behind_if_its_receiver_answers_200_too_slowly,
    an_endpoint_is_behind_if_most_of_its_events_wait_in_failing_lanes,
    a_backlog_that_nobody_has_attempted_is_not_behind_however_old,
    the_option_keeps_the_events_of_endpoints_that_are_behind,
    the_owner_is_warned_before_and_after_an_eviction_once_a_day,
    an_eviction_is_told_after_another_drop_and_at_a_disabled_endpoint,
    only_workspaces_with_an_endpoint_and_a_plan_are_served,
}

fn candidate() -> EvictionCandidate {
    EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep("ep_a") }
}

async fn publish(fixture: &StoreFixture, numbers: std::ops::RangeInclusive<u32>) {
    for number in numbers {
        fixture.publish(&[&number.to_string()]).await;
    }
}

/// An endpoint that may send one event in ten seconds.
async fn with_rate(open: &Open, policy: Policy) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let config = fixture.endpoint("ep_a").await.config;
    let rate = Some(Rate { events: 1, per_seconds: 10, burst: 1 });
    let config = Config { rate, version: config.version + 1, ..config };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    fixture
}

async fn is_behind(fixture: &StoreFixture) -> bool {
    let step = fixture.run_maintenance().await;
    let footprint: Footprint = step.memory.iter().map(|endpoint| endpoint.footprint).sum();
    assert_eq!((footprint.evictable, step.eviction_candidates.len()), (0, usize::from(footprint.behind > 0)));
    footprint.behind > 0
}

async fn evict_one(fixture: &StoreFixture) -> u64 {
    fixture.store.evict_behind(&candidate(), 1).await.expect("evict_behind").dropped
}

async fn warn(fixture: &StoreFixture) -> bool {
    fixture.store.warn_behind(&candidate()).await.expect("warn_behind")
}

/// The reasons of the warnings that were e-mailed since the last call, each with whether it is about an eviction.
async fn warnings(fixture: &StoreFixture) -> Vec<(String, bool)> {
    let notices = fixture.settle_notices().await.into_iter();
    let warnings = notices.filter(|it| it.channel == Channel::Mail && it.notice.kind == NoticeKind::Warning);
    warnings.map(|it| (it.notice.reason.clone(), it.notice.cause == Some(WarningCause::Evicted))).collect()
}

async fn an_endpoint_is_behind_if_its_rate_needs_more_than_a_minute(open: &Open) {
    let fixture = with_rate(open, Policy::default()).await;
    publish(&fixture, 1..=6).await;
    assert_eq!((is_behind(&fixture).await, evict_one(&fixture).await), (false, 0));
    publish(&fixture, 7..=7).await;
    assert!(is_behind(&fixture).await);
    assert_eq!(fixture.store.evict(&candidate(), 1).await.expect("evict").dropped, 0, "it is not inactive");
    assert_eq!([evict_one(&fixture).await, evict_one(&fixture).await], [1, 0]);
    assert_eq!(fixture.lease(&lane("ep_a")).await.event.id.as_str(), "2", "the oldest event is gone");
}

async fn an_endpoint_is_behind_if_its_receiver_answers_200_too_slowly(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let deliver_in = async |duration_ms| {
        let commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Delivered);
        let row = Arc::new(AttemptRow { duration_ms, ..(*commit.row).clone() });
        fixture.commit(&Commit { row, wants_next: false, ..commit }).await;
    };
    publish(&fixture, 1..=22).await;
    deliver_in(10).await;
    for _ in 0..4 {
        deliver_in(4_000).await;
    }
    assert!(!is_behind(&fixture).await, "one of the last five responses was fast");
    deliver_in(4_000).await;
    assert!(is_behind(&fixture).await, "16 events take 64 s");
    assert_eq!([evict_one(&fixture).await, evict_one(&fixture).await], [1, 0]);
}

async fn an_endpoint_is_behind_if_most_of_its_events_wait_in_failing_lanes(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("1", 2).await;
    fixture.publish_for_contact("2", 3).await;
    fixture.fail(&fixture.lease(&lane_of("w", "ep_a", 1, 0)).await).await;
    assert!(!is_behind(&fixture).await);
    fixture.publish_for_contact("3", 2).await;
    assert!(is_behind(&fixture).await);
}

async fn a_backlog_that_nobody_has_attempted_is_not_behind_however_old(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    publish(&fixture, 1..=100).await;
    fixture.advance(24 * HOUR);
    assert_eq!((is_behind(&fixture).await, warn(&fixture).await, evict_one(&fixture).await), (false, false, 0));
}

async fn the_option_keeps_the_events_of_endpoints_that_are_behind(open: &Open) {
    let fixture = with_rate(open, Policy { evict_behind: false, ..Policy::default() }).await;
    publish(&fixture, 1..=20).await;
    assert_eq!((is_behind(&fixture).await, warn(&fixture).await, evict_one(&fixture).await), (false, false, 0));
}

async fn the_owner_is_warned_before_and_after_an_eviction_once_a_day(open: &Open) {
    let fixture = with_rate(open, Policy::default()).await;
    publish(&fixture, 1..=20).await;
    assert_eq!([warn(&fixture).await, warn(&fixture).await], [true, false]);
    assert_eq!(warnings(&fixture).await, [("behind".to_owned(), false)]);
    fixture.advance(HOUR);
    assert_eq!([evict_one(&fixture).await, evict_one(&fixture).await], [1, 1]);
    assert_eq!(warnings(&fixture).await, [("dropped".to_owned(), true)]);
    fixture.advance(24 * HOUR - SECOND);
    assert_eq!((warn(&fixture).await, evict_one(&fixture).await), (false, 1));
    assert_eq!(warnings(&fixture).await, []);
    fixture.advance(SECOND);
    assert_eq!((warn(&fixture).await, evict_one(&fixture).await), (true, 1));
    assert_eq!(warnings(&fixture).await, [("behind".to_owned(), false), ("dropped".to_owned(), true)]);
}

async fn an_eviction_is_told_after_another_drop_and_at_a_disabled_endpoint(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    publish(&fixture, 1..=3).await;
    assert_eq!(warnings(&fixture).await, [("dropped".to_owned(), false)]);
    fixture.disable("ep_a").await;
    assert_eq!(fixture.store.evict(&candidate(), 1).await.expect("evict").deleted, 1);
    assert_eq!(warnings(&fixture).await, [("dropped".to_owned(), true)]);
}

async fn only_workspaces_with_an_endpoint_and_a_plan_are_served(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let served = async || fixture.run_maintenance().await.served_workspaces.len();
    assert_eq!(served().await, 0);
    for endpoint in ["ep_a", "ep_b"] {
        fixture.create_endpoint(endpoint, 1).await;
        fixture.disable(endpoint).await;
    }
    assert_eq!(served().await, 1);
    fixture.set_plan("w", "none").await;
    assert_eq!(served().await, 0);
}
