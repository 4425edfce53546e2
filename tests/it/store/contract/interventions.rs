//! What the store does for an operator during an incident: the pause, busy hosts, and the times from which delays count.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::process::clock::millis;
use recadero_core::reporting::audit::{ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::Channel;
use recadero_core::store::append::{Append, WAIT_KEPT_FROM_MS};
use recadero_core::store::interventions::Interventions;
use recadero_core::store::lease::Commit;
use recadero_core::store::notice_urls::NoticeUrl;

use super::failures::health::failure;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, LEASE, MINUTE, SECOND, StoreFixture, ep, expect_leased, lane, ws};

promises! {
    only_the_next_version_of_the_interventions_is_stored,
    nothing_expires_during_a_pause_and_in_the_hour_after_it,
    the_429_of_a_busy_host_uses_no_attempt_and_no_quota,
    a_claim_says_since_when_its_lane_was_due,
    an_event_keeps_its_wait_in_the_broker_unless_that_was_short,
    the_owner_is_told_that_an_endpoint_was_recovered,
}

async fn put(fixture: &StoreFixture, version: u64, paused_since_ms: Option<u64>) -> bool {
    let record = Interventions { version, paused_since_ms, ..Interventions::default() };
    fixture.store.put_interventions(&record).await.expect("put_interventions")
}

async fn only_the_next_version_of_the_interventions_is_stored(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    assert!(!put(&fixture, 0, None).await, "nothing was stored that this could repeat");
    assert!(!put(&fixture, 2, Some(5)).await);
    assert_eq!(*fixture.store.interventions(), Interventions::default());

    assert!(put(&fixture, 1, Some(5)).await);
    assert!(put(&fixture, 1, Some(5)).await, "a repeat");
    assert!(!put(&fixture, 1, None).await, "another change of the same version");
    let (record, now_ms) = fixture.store.read_interventions().await.expect("read_interventions");
    assert_eq!((record.version, record.paused_since_ms, now_ms), (1, Some(5), fixture.now_ms()));
    assert_eq!(fixture.store.interventions(), record);
}

async fn nothing_expires_during_a_pause_and_in_the_hour_after_it(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    assert!(put(&fixture, 1, Some(fixture.now_ms())).await);
    for _ in 0..2 {
        fixture.advance(fixture.policy.limits.backlog_age + HOUR);
        assert_eq!(fixture.run_maintenance().await.dropped, []);
    }

    assert!(put(&fixture, 2, None).await);
    fixture.advance(HOUR - SECOND);
    assert_eq!(fixture.run_maintenance().await.dropped, []);
    fixture.advance(SECOND);
    fixture.run_maintenance().await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1"]);
}

async fn the_429_of_a_busy_host_uses_no_attempt_and_no_quota(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    // After a delivery and with a backlog, the 429 of another host would count as provoked.
    fixture.publish(&["1", "2", "3"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&Commit { wants_next: false, ..fixture.commit_of(&first, Outcome::Delivered) }).await;
    // Returns the number of the attempt that has failed.
    let fail = async |status| {
        fixture.advance(HOUR);
        let lease = fixture.lease(&lane("ep_a")).await;
        assert!(!fixture.commit(&Commit { is_host_busy: true, ..failure(&fixture, &lease, status) }).await.provoked);
        lease.attempt
    };
    for _ in 0..6 {
        assert_eq!((fail(429).await, fixture.quota_used().await), (1, 0));
    }
    assert_eq!((fail(500).await, fixture.quota_used().await), (1, 1), "its other failures count");
    assert_eq!(fail(500).await, 2);
}

async fn a_claim_says_since_when_its_lane_was_due(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let stored_ms = fixture.now_ms();
    fixture.publish(&["1"]).await;
    fixture.advance(MINUTE);
    let claimed_ms = fixture.now_ms();
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(lease.due_ms, Some(stored_ms));
    assert_eq!(expect_leased(fixture.claim_as(&lease.lane, lease.token).await).due_ms, None, "a repeat");

    fixture.advance(LEASE + MINUTE);
    let taken_over = fixture.lease(&lane("ep_a")).await;
    assert_eq!(taken_over.due_ms, Some(claimed_ms), "the lost lease counts as waiting");

    let retry_ms = fixture.now_ms() + millis(fixture.policy.retry_delays[0]);
    fixture.fail(&taken_over).await;
    fixture.advance(HOUR);
    assert_eq!(fixture.lease(&lane("ep_a")).await.due_ms, Some(retry_ms));
}

async fn an_event_keeps_its_wait_in_the_broker_unless_that_was_short(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    // Two endpoints share the body.
    fixture.create_endpoint("ep_b", 1).await;
    let now_ms = fixture.now_ms();
    for (id, published_ms, waited_ms) in [
        ("unknown", None, 0),
        ("ahead", Some(now_ms + 5_000), 0),
        ("short", Some(now_ms - WAIT_KEPT_FROM_MS + 1), 0),
        ("kept", Some(now_ms - WAIT_KEPT_FROM_MS), WAIT_KEPT_FROM_MS),
        ("long", Some(now_ms - 90_000), 90_000),
    ] {
        fixture.append(&[Append { published_ms, ..fixture.event("w", id, None).await }]).await;
        for endpoint in ["ep_a", "ep_b"] {
            let lease = fixture.lease(&lane(endpoint)).await;
            assert_eq!((lease.event.id.as_str(), lease.event.waited_ms), (id, waited_ms));
            fixture.deliver(&lease).await;
        }
    }
}

async fn the_owner_is_told_that_an_endpoint_was_recovered(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let url = NoticeUrl { url: "https://chat.example/".to_owned(), secret: String::new() };
    fixture.store.put_notice_url(&ws("w"), Channel::Slack, Some(&url)).await.expect("put_notice_url");
    let entry = AuditEntry::automatic(ActorKind::Staff, AuditAction::EndpointRecovered, &ep("ep_a"), 1);
    fixture.store.record_audit(Some(&ws("w")), &entry).await.expect("record_audit");
    let notices = fixture.settle_notices().await;
    assert!(notices.iter().all(|it| it.notice.audit.as_deref() == Some(&entry)), "{notices:?}");
    let channels: Vec<_> = notices.iter().map(|it| it.channel).collect();
    for channel in [Channel::Amqp, Channel::Mail, Channel::Slack] {
        assert_eq!(channels.iter().filter(|it| **it == channel).count(), 1, "{channels:?}");
    }
}
