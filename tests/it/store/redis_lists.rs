//! Long lists: a script must not pass more arguments to one command than Lua's stack can hold, whatever the options.

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{AppendOutcome, ReservedPermits};
use recadero_core::store::lease::{Commit, Lease};
use recadero_core::store::records::{PutResult, ResendFrom};
use recadero_core::store::short_forms::ShortForms;

use super::backends::open_redis;
use super::redis_data::key;
use super::store_fixture::{HOUR, StoreFixture, ep, ev, expect_next, failed, lane, lane_of, ws};

/// Numbers of kept payloads below, at and far above the size of Lua's stack. The last is the maximum of the option.
const PAYLOADS_KEPT: [u64; 3] = [7_999, 8_000, 100_000];

/// Inserts delivered events before the one that a lane has delivered, as if the lane had delivered all of them. `ARGV[2]`
/// is the position of the field `kept_events` in the lane's record.
const FILL_LANE: &str = "
    local queue, endpoint, count, at = KEYS[1], KEYS[2], tonumber(ARGV[1]), tonumber(ARGV[2])
    for number = count - 1, 1, -1 do
      redis.call('LPUSH', queue, '{}', '1 0 2 0 - message.sent kept-' .. number .. ' -')
    end
    local lane = redis.call('HGET', endpoint, '1.0')
    lane = string.sub(lane, 1, at - 1) .. struct.pack('>I4', count) .. string.sub(lane, at + 4)
    redis.call('HSET', endpoint, '1.0', lane)
    return redis.call('LLEN', queue) / 2";

/// State, pool, attempt, due time, and the number and bytes of waiting events are before it.
const KEPT_EVENTS_AT: usize = 1 + 1 + 24 + 8 + 4 + 8 + 1;

/// An endpoint that keeps this many payloads, and has two more events. Returns the lease of the first.
async fn fixture_with_payloads(count: u64) -> (StoreFixture, Lease) {
    let mut policy = Policy::default();
    policy.limits.log_payloads = count;
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["delivered"]).await;
    assert_eq!(fixture.deliver_all().await, ["delivered"]);
    let (queue, endpoint) = (key("queue:w/ep_a.1.0"), key("endpoint:w/ep_a"));
    let (count_text, kept_events_at) = (count.to_string(), KEPT_EVENTS_AT.to_string());
    let fill = ["EVAL", FILL_LANE, "2", &queue, &endpoint, &count_text, &kept_events_at];
    let filled = fixture.server().query(&fill).await.expect("EVAL");
    assert_eq!(filled, redis::Value::Int(i64::try_from(count).expect("a count")));
    fixture.publish(&["a", "b"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    (fixture, lease)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_can_be_dropped_with_any_number_of_kept_payloads() {
    for count in PAYLOADS_KEPT {
        let (fixture, lease) = fixture_with_payloads(count).await;
        let dropped = fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
        assert!(dropped.dropped, "{count}");
        assert_eq!(fixture.dropped_ids("ep_a").await, ["a"]);
        assert_eq!(fixture.deliver_all().await, ["b"], "{count}: the lane continues");
        let payload = async |id: &str| fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("payload");
        assert!(
            payload("delivered").await.is_some() && payload("kept-2").await.is_some(),
            "{count}: the others are kept"
        );
        assert!(payload("kept-1").await.is_none(), "{count}: the oldest payload is deleted");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_can_be_changed_with_any_number_of_kept_payloads() {
    for count in PAYLOADS_KEPT {
        let (fixture, lease) = fixture_with_payloads(count).await;
        let resent = fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("kept-1")]).await;
        assert_eq!(resent.expect("resend").done, [true], "{count}");
        assert_eq!(fixture.change_lanes("ep_a", 2).await, PutResult::Done, "{count}");
        let b = expect_next(fixture.deliver(&lease).await);
        assert_eq!(expect_next(fixture.deliver(&b).await).event.id, ev("kept-1"), "{count}");

        let (fixture, _) = fixture_with_payloads(count).await;
        fixture.disable("ep_a").await;
        fixture.advance(HOUR);
        let discarded = fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
        assert_eq!(discarded, Some(2), "{count}");
        fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_can_be_appended_to_any_number_of_lanes() {
    const LANES: u16 = 8_001;
    let fixture = StoreFixture::open(&open_redis).await;
    fixture.create_endpoint("ep_a", LANES).await;
    let mut event = fixture.event("w", "a", None).await;
    event.lanes = (0..LANES).map(|index| lane_of("w", "ep_a", 1, index)).collect();
    let permits = ReservedPermits { token: fixture.token(), count: usize::from(LANES) };
    let appended = fixture.append_with_permits(&[event], permits).await;
    assert_eq!((appended.outcomes, appended.pre_leases.len()), (vec![AppendOutcome::Stored], usize::from(LANES)));
    fixture.disable("ep_a").await;
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("ep_a"), false).await.expect("enable"), Some(0));
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete"), Some(u64::from(LANES)));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_workspace_with_many_lanes_is_deleted_whole_and_in_steps() {
    const ENDPOINTS: u64 = 100;
    let fixture = StoreFixture::open(&open_redis).await;
    for number in 0..ENDPOINTS {
        fixture.create_endpoint(&format!("ep_{number}"), 64).await;
    }
    fixture.publish(&["a", "b"]).await;
    let version = async || fixture.store.routing(&ws("w")).await.expect("routing").version;
    let before = version().await;
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete"), Some(2 * ENDPOINTS));
    assert!(version().await - before >= 4, "each step raises the version of the routing");
    assert_eq!(fixture.store.endpoints(&ws("w")).await.expect("endpoints"), []);
    assert_eq!(fixture.partition_stats().await.backlog_events, 0);
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete"), None);
}
