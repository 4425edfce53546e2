//! Events that are held after their last attempt.

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::EventType;
use recadero_core::reporting::notice::{DisableReason, NoticeKind};
use recadero_core::settings::policy::{Policy, Quota};
use recadero_core::store::lease::{Claim, Commit, CommitResult, Lease, NextStep};
use recadero_core::store::records::{AttemptRow, Config, Unblock};
use recadero_core::store::short_forms::ShortForms;

use crate::fixtures::{attempt_row, endpoint_config};
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, StoreFixture, ep, ev, failed, lane, ws};

promises! {
    the_last_attempt_disables_the_endpoint_and_the_event_stays_first,
    the_event_also_stays_when_the_quota_or_a_410_disables_the_endpoint,
    a_held_event_can_be_skipped,
    a_held_event_expires_like_the_others,
    an_endpoint_that_holds_an_event_recovers_automatically,
    an_event_that_is_no_longer_wanted_does_not_stop_its_endpoint,
}

/// An endpoint with the events `1` and `2`, and the lease of the first.
async fn leased(open: &Open, policy: Policy) -> (StoreFixture, Lease) {
    let fixture = StoreFixture::open_with(open, Policy { gentle_enable: false, ..policy }).await;
    let config = Config { recover: true, ..endpoint_config(1, 1) };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    (fixture, lease)
}

async fn fail_last(fixture: &StoreFixture, lease: &Lease, status: u16) -> CommitResult {
    let row = AttemptRow { status: Some(status), ..attempt_row(lease, failed()) };
    fixture.commit(&Commit::of(lease, row, AfterFailure::Hold)).await
}

async fn reason(fixture: &StoreFixture) -> Option<DisableReason> {
    fixture.endpoint("ep_a").await.disabled.map(|disabled| disabled.reason)
}

async fn the_last_attempt_disables_the_endpoint_and_the_event_stays_first(open: &Open) {
    let (fixture, lease) = leased(open, Policy::default()).await;
    for _ in ["commit", "its repeat"] {
        let result = fail_last(&fixture, &lease, 500).await;
        assert_eq!((result.disabled, result.exhausted, result.dropped), (true, true, false));
    }
    assert_eq!(reason(&fixture).await, Some(DisableReason::Exhausted));
    let notices = fixture.settle_notices().await.into_iter().map(|it| it.notice);
    let notices: Vec<_> = notices.filter(|it| it.kind != NoticeKind::Audit).map(|it| (it.kind, it.reason)).collect();
    let disabled = (NoticeKind::Disabled, "exhausted".to_owned());
    assert_eq!(notices, [disabled.clone(), disabled], "one for RabbitMQ and one e-mail");
    fixture.enable("ep_a").await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(lease.attempt, 1);
    assert_eq!([fixture.deliver_from(lease).await, fixture.deliver_all().await].concat(), ["1", "2"]);
}

async fn the_event_also_stays_when_the_quota_or_a_410_disables_the_endpoint(open: &Open) {
    for (status, expected) in [(500, DisableReason::Quota), (410, DisableReason::Gone)] {
        let quota = Quota { limit: 0, ..Policy::default().quota };
        let (fixture, lease) = leased(open, Policy { quota, ..Policy::default() }).await;
        let result = fail_last(&fixture, &lease, status).await;
        assert_eq!((result.disabled, result.exhausted, result.dropped), (true, false, false));
        assert_eq!(reason(&fixture).await, Some(expected));
        fixture.enable("ep_a").await;
        assert_eq!(fixture.deliver_all().await, ["1", "2"]);
    }
}

async fn a_held_event_can_be_skipped(open: &Open) {
    let (fixture, lease) = leased(open, Policy::default()).await;
    fail_last(&fixture, &lease, 500).await;
    assert!(fixture.store.unblock(&lane("ep_a"), &ev("1"), Unblock::Skip).await.expect("skip"));
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn an_endpoint_that_holds_an_event_recovers_automatically(open: &Open) {
    let (fixture, lease) = leased(open, Policy { recovery: vec![MINUTE], ..Policy::default() }).await;
    fail_last(&fixture, &lease, 500).await;
    assert!(!matches!(fixture.claim(&lane("ep_a")).await, Claim::Leased(_)));
    fixture.advance(MINUTE);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
    assert_eq!(reason(&fixture).await, None);
}

async fn an_event_that_is_no_longer_wanted_does_not_stop_its_endpoint(open: &Open) {
    let (fixture, lease) = leased(open, Policy::default()).await;
    let config = Config { events: vec![EventType::trusted("contact.created")], ..endpoint_config(2, 1) };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    let result = fail_last(&fixture, &lease, 500).await;
    assert!(matches!(result.next_step, NextStep::Ready) && !result.dropped, "{result:?}");
    assert_eq!(reason(&fixture).await, None);
}

async fn a_held_event_expires_like_the_others(open: &Open) {
    let (fixture, lease) = leased(open, Policy::default()).await;
    fail_last(&fixture, &lease, 500).await;
    let limits = Policy::default().limits;
    fixture.advance(limits.backlog_age);
    fixture.run_maintenance().await;
    assert_eq!((fixture.endpoint("ep_a").await.backlog_events, fixture.dropped("ep_a").await.len()), (0, 2));
    fixture.advance(limits.dropped_retention);
    fixture.run_maintenance().await;
    assert_eq!(fixture.store.payload(&ws("w"), &ep("ep_a"), &ev("1")).await.expect("payload"), None);
}
