//! Pace: the configured rate of an endpoint, and the gentle start after it was enabled.

use recadero_core::settings::pace::RampReason;
use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::LaneId;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::append::ReservedPermits;
use recadero_core::store::lease::{Claim, CommitResult, NextStep, Pool};
use recadero_core::store::records::{Config, PutResult, Workspace};

use crate::fixtures::workspace_on;
use crate::store::backends::Open;
use crate::store::store_fixture::{
    HOUR, SECOND, StoreFixture, contact, ep, expect_leased, expect_next, lane, lane_of, ws,
};

promises! {
    the_lanes_of_an_endpoint_take_turns_at_its_rate,
    a_burst_may_follow_a_pause,
    a_retry_takes_a_turn,
    a_skipped_event_takes_no_turn,
    a_repeated_claim_takes_no_second_turn,
    an_append_leases_no_lane_of_an_endpoint_with_a_rate,
    a_change_of_the_rate_applies_at_once,
    a_lane_keeps_its_turn_while_the_workspace_is_paused,
    the_rate_of_the_workspace_applies_to_endpoints_without_their_own,
    after_enabling_the_number_of_attempts_doubles_every_second,
    after_enabling_the_attempts_in_progress_are_limited_as_well,
    a_failure_interrupts_a_gentle_start_and_halves_its_pace,
    failures_at_the_lowest_pace_do_not_slow_down_a_gentle_start,
    a_gentle_start_ends_at_the_configured_rate,
    a_gentle_start_ends_with_the_backlog,
    without_a_backlog_there_is_no_gentle_start,
}

const MS: Duration = Duration::from_millis(1);

const TEN_PER_SECOND: Rate = Rate { events: 10, per_seconds: 1, burst: 1 };
const ONE_PER_MINUTE: Rate = Rate { events: 1, per_seconds: 60, burst: 1 };
const ONE_PER_HOUR: Rate = Rate { events: 1, per_seconds: 3_600, burst: 1 };

/// A lane of `ep_a`.
fn nth(index: u16) -> LaneId {
    lane_of("w", "ep_a", 1, index)
}

async fn set_rate(fixture: &StoreFixture, endpoint: &str, rate: Option<Rate>) {
    let current = fixture.endpoint(endpoint).await.config;
    let config = Config { version: current.version + 1, rate, ..current };
    let put = fixture.store.put_endpoint(&ws("w"), &ep(endpoint), &config).await.expect("put_endpoint");
    assert_eq!(put, PutResult::Done);
}

/// Appends this many events to each lane of `ep_a`.
async fn publish_to_lanes(fixture: &StoreFixture, lanes: u16, events: usize) {
    let mut batch = Vec::new();
    for number in 0..events {
        for index in 0..lanes {
            batch.push(fixture.event("w", &format!("{index}-{number}"), contact(index.into())).await);
        }
    }
    fixture.append(&batch).await;
}

/// The endpoint `ep_a` with this rate. Each lane has two events.
async fn fixture_with_rate(open: &Open, lanes: u16, rate: Rate) -> StoreFixture {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", lanes).await;
    set_rate(&fixture, "ep_a", Some(rate)).await;
    publish_to_lanes(&fixture, lanes, 2).await;
    fixture
}

/// How long a lane has to wait after a claim.
fn claimed_wait(claim: Claim) -> Duration {
    match claim {
        Claim::Waiting(wait) => wait,
        other => panic!("expected that the lane waits: {other:?}"),
    }
}

/// How long a lane has to wait after a commit.
fn committed_wait(result: CommitResult) -> Duration {
    match result.next_step {
        NextStep::Waiting { wait, .. } => wait,
        other => panic!("expected that the lane waits: {other:?}"),
    }
}

async fn the_lanes_of_an_endpoint_take_turns_at_its_rate(open: &Open) {
    let fixture = fixture_with_rate(open, 4, TEN_PER_SECOND).await;
    let first = fixture.lease(&nth(0)).await;
    for index in 1..4 {
        assert_eq!(claimed_wait(fixture.claim(&nth(index)).await), u32::from(index) * 100 * MS);
    }
    assert_eq!(committed_wait(fixture.deliver(&first).await), 400 * MS);
    for index in [1, 2, 3, 0] {
        fixture.advance(99 * MS);
        assert_eq!(fixture.due(Pool::Healthy).await, []);
        fixture.advance(MS);
        assert_eq!(fixture.due(Pool::Healthy).await, [nth(index)]);
        fixture.lease(&nth(index)).await;
    }
}

async fn a_burst_may_follow_a_pause(open: &Open) {
    let fixture = fixture_with_rate(open, 5, Rate { burst: 3, ..TEN_PER_SECOND }).await;
    for index in 0..3 {
        fixture.lease(&nth(index)).await;
    }
    assert_eq!(claimed_wait(fixture.claim(&nth(3)).await), 100 * MS);
    assert_eq!(claimed_wait(fixture.claim(&nth(4)).await), 200 * MS);
}

async fn a_retry_takes_a_turn(open: &Open) {
    let fixture = fixture_with_rate(open, 1, ONE_PER_MINUTE).await;
    assert_eq!(committed_wait(fixture.fail(&fixture.lease(&nth(0)).await).await), 30 * SECOND);
    fixture.advance(30 * SECOND);
    assert_eq!(claimed_wait(fixture.claim(&nth(0)).await), 30 * SECOND);
    fixture.advance(30 * SECOND);
    assert_eq!(fixture.lease(&nth(0)).await.attempt, 2);
}

async fn a_skipped_event_takes_no_turn(open: &Open) {
    let fixture = fixture_with_rate(open, 1, ONE_PER_MINUTE).await;
    let first = fixture.lease(&nth(0)).await;
    let skip = fixture.commit_of(&first, Outcome::Skipped(SkipReason::Unsubscribed));
    assert_eq!(expect_next(fixture.commit(&skip).await).event.id.as_str(), "0-1");
}

async fn a_repeated_claim_takes_no_second_turn(open: &Open) {
    let fixture = fixture_with_rate(open, 2, TEN_PER_SECOND).await;
    let token = fixture.token();
    for _ in 0..2 {
        expect_leased(fixture.claim_as(&nth(0), token).await);
    }
    assert_eq!(claimed_wait(fixture.claim(&nth(1)).await), 100 * MS);
}

async fn an_append_leases_no_lane_of_an_endpoint_with_a_rate(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    set_rate(&fixture, "ep_a", Some(TEN_PER_SECOND)).await;
    let permits = ReservedPermits { token: fixture.token(), count: 4 };
    let appended = fixture.append_with_permits(&fixture.events(&["1"]).await, permits).await;
    assert_eq!((appended.pre_leases.len(), appended.ready), (0, vec![lane("ep_a")]));
}

async fn a_change_of_the_rate_applies_at_once(open: &Open) {
    let fixture = fixture_with_rate(open, 3, ONE_PER_HOUR).await;
    fixture.lease(&nth(0)).await;
    assert_eq!(claimed_wait(fixture.claim(&nth(1)).await), HOUR);
    set_rate(&fixture, "ep_a", Some(TEN_PER_SECOND)).await;
    fixture.lease(&nth(1)).await;
    assert_eq!(claimed_wait(fixture.claim(&nth(2)).await), 100 * MS);
    set_rate(&fixture, "ep_a", None).await;
    fixture.lease(&nth(2)).await;
}

async fn a_lane_keeps_its_turn_while_the_workspace_is_paused(open: &Open) {
    let fixture = enabled_fixture(open, 2, 1, None).await;
    fixture.lease(&nth(0)).await;
    assert_eq!(claimed_wait(fixture.claim(&nth(1)).await), SECOND);
    fixture.set_plan("w", "none").await;
    fixture.set_plan("w", "advanced").await;
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    fixture.advance(SECOND);
    assert_eq!(fixture.due(Pool::Healthy).await, [nth(1)]);
}

async fn the_rate_of_the_workspace_applies_to_endpoints_without_their_own(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    set_rate(&fixture, "ep_b", Some(TEN_PER_SECOND)).await;
    let set_default = async |rate| {
        let workspace = Workspace { rate, ..workspace_on("advanced") };
        fixture.store.put_workspace(&ws("w"), &workspace).await.expect("put_workspace");
    };
    set_default(Some(ONE_PER_HOUR)).await;
    fixture.create_endpoint("ep_c", 1).await;
    fixture.publish(&["1", "2"]).await;
    let mut waits = Vec::new();
    for endpoint in ["ep_a", "ep_b", "ep_c"] {
        waits.push(committed_wait(fixture.deliver(&fixture.lease(&lane(endpoint)).await).await));
    }
    assert_eq!(waits, [HOUR, 100 * MS, HOUR]);
    set_default(None).await;
    assert_eq!(fixture.due(Pool::Healthy).await.len(), 2, "without a rate, the lanes no longer wait");
}

/// The endpoint `ep_a` with gentle starts. It was disabled while events arrived, and has just been enabled.
async fn enabled_fixture(open: &Open, lanes: u16, events: usize, rate: Option<Rate>) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, Policy::default()).await;
    fixture.create_endpoint("ep_a", lanes).await;
    set_rate(&fixture, "ep_a", rate).await;
    fixture.disable("ep_a").await;
    publish_to_lanes(&fixture, lanes, events).await;
    fixture.enable("ep_a").await;
    fixture
}

/// Delivers events as soon as their lanes are due. Returns the number of attempts in each second.
pub async fn attempts_per_second(fixture: &StoreFixture, seconds: u64) -> Vec<usize> {
    let step = 5 * MS;
    let mut attempts = Vec::new();
    for _ in 0..seconds {
        let mut in_second = 0;
        for _ in 0..SECOND.as_millis() / step.as_millis() {
            in_second += fixture.deliver_all().await.len();
            fixture.advance(step);
        }
        attempts.push(in_second);
    }
    attempts
}

async fn after_enabling_the_number_of_attempts_doubles_every_second(open: &Open) {
    for lanes in [1, 8] {
        let fixture = enabled_fixture(open, lanes, 100 / usize::from(lanes), None).await;
        assert_eq!(attempts_per_second(&fixture, 6).await, [1, 2, 4, 8, 16, 32], "{lanes} lanes");
    }
}

async fn after_enabling_the_attempts_in_progress_are_limited_as_well(open: &Open) {
    let fixture = enabled_fixture(open, 4, 2, None).await;
    let first = fixture.lease(&nth(0)).await;
    assert_eq!(claimed_wait(fixture.claim(&nth(1)).await), SECOND, "one attempt at a time");
    // The pace doubles. Each lane has its turn half a second after the previous one.
    assert_eq!(committed_wait(fixture.deliver(&first).await), SECOND);
    assert_eq!(claimed_wait(fixture.claim(&nth(2)).await), 1_500 * MS);
    assert_eq!(claimed_wait(fixture.claim(&nth(3)).await), 2_000 * MS);
    fixture.advance(SECOND);
    fixture.lease(&nth(0)).await;
    fixture.advance(500 * MS);
    fixture.lease(&nth(2)).await;
    fixture.advance(500 * MS);
    assert_eq!(claimed_wait(fixture.claim(&nth(3)).await), 500 * MS, "two attempts are in progress");
}

async fn a_failure_interrupts_a_gentle_start_and_halves_its_pace(open: &Open) {
    let fixture = enabled_fixture(open, 8, 10, None).await;
    assert_eq!(attempts_per_second(&fixture, 3).await, [1, 2, 4]);
    let next = fixture.due(Pool::Healthy).await.remove(0);
    fixture.fail(&fixture.lease(&next).await).await;
    assert_eq!(attempts_per_second(&fixture, 5).await, [0, 4, 4, 4, 4], "the pace was 8, and does not increase soon");
}

async fn failures_at_the_lowest_pace_do_not_slow_down_a_gentle_start(open: &Open) {
    let fixture = enabled_fixture(open, 1, 20, None).await;
    for _ in 0..3 {
        fixture.advance(committed_wait(fixture.fail(&fixture.lease(&nth(0)).await).await));
    }
    let start = fixture.endpoint("ep_a").await.health.pace.ramp.expect("a gentle start");
    assert_eq!((start.steady_until_ms, start.reason), (0, RampReason::Enabled { halvings: 0 }));
    assert_eq!(attempts_per_second(&fixture, 4).await, [1, 2, 4, 8]);
}

async fn a_gentle_start_ends_at_the_configured_rate(open: &Open) {
    let fixture = enabled_fixture(open, 4, 5, Some(Rate { events: 4, per_seconds: 1, burst: 1 })).await;
    assert_eq!(attempts_per_second(&fixture, 5).await, [1, 2, 4, 4, 4]);
}

async fn a_gentle_start_ends_with_the_backlog(open: &Open) {
    let fixture = enabled_fixture(open, 2, 1, None).await;
    assert_eq!(attempts_per_second(&fixture, 2).await, [1, 1]);
    publish_again(&fixture).await;
    assert_eq!(fixture.deliver_all().await.len(), 4);
}

async fn without_a_backlog_there_is_no_gentle_start(open: &Open) {
    let fixture = enabled_fixture(open, 2, 0, None).await;
    publish_again(&fixture).await;
    assert_eq!(fixture.deliver_all().await.len(), 4);
}

/// Appends two further events to each of two lanes.
async fn publish_again(fixture: &StoreFixture) {
    let mut events = Vec::new();
    for (number, id) in ["a", "b", "c", "d"].into_iter().enumerate() {
        events.push(fixture.event("w", id, contact(number as u64)).await);
    }
    fixture.append(&events).await;
}
