//! The error quota: counting failures, and disabling and enabling endpoints.

use std::time::Duration;

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::reporting::notice::{DisableReason, NoticeKind};
use recadero_core::settings::policy::{Policy, Quota, QuotaScope};
use recadero_core::store::lease::{Claim, Commit, NextStep, Pool};
use recadero_core::store::records::Disabled;

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, SECOND, StoreFixture, ep, failed, lane, lane_of, partition_of, ws};

promises! {
    the_31st_failure_disables_the_endpoint,
    the_endpoints_of_a_workspace_share_the_quota,
    failures_older_than_the_window_do_not_count,
    a_failure_counts_from_the_end_of_its_attempt,
    other_workspaces_are_not_affected,
    the_failures_of_a_disabled_endpoint_leave_the_window,
    with_the_scope_endpoint_each_endpoint_has_its_own_quota,
    the_event_that_disabled_the_endpoint_starts_a_new_retry_cycle_when_it_is_enabled,
    a_last_attempt_that_disables_the_endpoint_also_drops_the_event,
    no_attempt_starts_after_the_endpoint_was_disabled,
    enabling_delivers_the_held_events_in_order_and_resets_the_count,
    enabling_makes_a_lane_ready_that_waits_for_its_retry,
    disabling_records_exactly_one_notice_per_channel,
    a_warning_is_recorded_beyond_half_of_the_quota_once_per_window,
    quota_use_is_shown_per_endpoint,
}

async fn the_31st_failure_disables_the_endpoint(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert!(fixture.fail_times("ep_a", 30).await.iter().all(|committed| !committed.disabled));
    assert_eq!((fixture.quota_used().await, fixture.endpoint("ep_a").await.disabled), (30, None));
    let last = fixture.fail_times("ep_a", 1).await;
    assert!(last[0].disabled);
    let endpoint = fixture.endpoint("ep_a").await;
    let at_ms = fixture.now_ms();
    assert_eq!(endpoint.disabled, Some(Disabled { reason: DisableReason::Quota, at_ms }));
    assert_eq!(endpoint.enable_epoch, 1);
}

async fn the_endpoints_of_a_workspace_share_the_quota(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.fail_times("ep_a", 15).await;
    fixture.fail_times("ep_b", 15).await;
    assert_eq!(fixture.quota_used().await, 30);
    assert!(fixture.fail_times("ep_b", 1).await[0].disabled, "the endpoint that failed is disabled");
    assert_eq!(fixture.endpoint("ep_a").await.disabled, None);
}

async fn failures_older_than_the_window_do_not_count(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 10).await;
    fixture.advance(MINUTE);
    fixture.fail_times("ep_a", 20).await;
    fixture.advance(29 * MINUTE - Duration::from_millis(1));
    assert_eq!(fixture.quota_used().await, 30);
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.quota_used().await, 20);
    assert!(fixture.fail_times("ep_a", 10).await.iter().all(|committed| !committed.disabled));
    assert!(fixture.fail_times("ep_a", 1).await[0].disabled);
}

async fn a_failure_counts_from_the_end_of_its_attempt(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(10 * SECOND);
    fixture.commit(&Commit { ended_ago: 4 * SECOND, ..fixture.commit_of(&lease, failed()) }).await;
    let quota = fixture.store.quota(&ws("w")).await.expect("quota");
    assert_eq!(quota.next_leaves_ms, Some(fixture.now_ms() - 4_000 + 30 * 60_000));
    fixture.advance(30 * MINUTE - 4 * SECOND);
    assert_eq!(fixture.quota_used().await, 0);
}

async fn other_workspaces_are_not_affected(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.set_plan("w2", "advanced").await;
    fixture.store.put_endpoint(&ws("w2"), &ep("ep_z"), &endpoint_config(1, 1)).await.expect("put_endpoint");
    let event = fixture.event("w2", "1", None).await;
    fixture.append(&[event]).await;
    fixture.fail_times("ep_a", 31).await;
    let other = fixture.store.endpoint(&ws("w2"), &ep("ep_z")).await.expect("endpoint").expect("the endpoint exists");
    assert_eq!((other.disabled, other.enable_epoch, other.backlog_events), (None, 0, 1));
    assert_eq!(fixture.store.quota(&ws("w2")).await.expect("quota").used, 0);
    fixture.lease(&lane_of("w2", "ep_z", 1, 0)).await;
}

async fn the_failures_of_a_disabled_endpoint_leave_the_window(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.fail_times("ep_b", 5).await;
    fixture.fail_times("ep_a", 26).await;
    assert!(fixture.endpoint("ep_a").await.disabled.is_some());
    assert_eq!(fixture.quota_used().await, 5);
    fixture.disable("ep_b").await;
    assert_eq!(fixture.quota_used().await, 0);
    fixture.enable("ep_b").await;
    assert_eq!(fixture.quota_used().await, 0);
}

async fn with_the_scope_endpoint_each_endpoint_has_its_own_quota(open: &Open) {
    let quota = Quota { scope: QuotaScope::Endpoint, ..Policy::default().quota };
    let fixture = StoreFixture::open_with(open, Policy { quota, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.fail_times("ep_a", 30).await;
    fixture.fail_times("ep_b", 30).await;
    assert_eq!(fixture.quota_used().await, 60);
    let warnings = fixture.notice_ids(NoticeKind::Warning).await;
    assert!(warnings.iter().any(|id| id.starts_with("warning-ep_a-")), "{warnings:?}");
    assert!(warnings.iter().any(|id| id.starts_with("warning-ep_b-")), "{warnings:?}");
    assert!(fixture.fail_times("ep_a", 1).await[0].disabled);
    assert_eq!((fixture.endpoint("ep_b").await.disabled, fixture.quota_used().await), (None, 30));
}

async fn the_event_that_disabled_the_endpoint_starts_a_new_retry_cycle_when_it_is_enabled(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 30).await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let result = fixture.fail(&lease).await;
    assert!(result.disabled && !result.dropped && matches!(result.next_step, NextStep::Held));
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
    fixture.enable("ep_a").await;
    let again = fixture.lease(&lane("ep_a")).await;
    assert_eq!((again.seq, again.retry_cycle, again.attempt, again.enable_epoch), (lease.seq, 2, 1, 2));
}

async fn a_last_attempt_that_disables_the_endpoint_also_drops_the_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 30).await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let result = fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    assert!(result.disabled && result.dropped && matches!(result.next_step, NextStep::Held));
    fixture.enable("ep_a").await;
    let second = fixture.lease(&lane("ep_a")).await;
    assert_eq!((second.event.id.as_str(), second.retry_cycle, second.attempt), ("2", 1, 1));
}

async fn no_attempt_starts_after_the_endpoint_was_disabled(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("0", 2).await;
    fixture.publish_for_contact("1", 3).await;
    fixture.publish_for_contact("2", 3).await;
    let other = fixture.lease(&lane_of("w", "ep_a", 1, 1)).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim(&lane_of("w", "ep_a", 1, 0)).await, Claim::Held));
    assert!(matches!(fixture.deliver(&other).await.next_step, NextStep::Held), "the next event is not leased");
}

async fn enabling_delivers_the_held_events_in_order_and_resets_the_count(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    fixture.publish(&["3"]).await;
    fixture.enable("ep_a").await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.disabled, endpoint.enable_epoch, fixture.quota_used().await), (None, 2, 0));
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
    assert!(fixture.fail_times("ep_a", 30).await.iter().all(|committed| !committed.disabled));
}

async fn enabling_makes_a_lane_ready_that_waits_for_its_retry(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.retry_cycle, lease.attempt), (2, 1));
}

async fn disabling_records_exactly_one_notice_per_channel(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 30).await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let commit = fixture.commit_of(&lease, failed());
    fixture.commit(&commit).await;
    fixture.commit(&commit).await;
    fixture.disable("ep_a").await;
    let by_channel = fixture.notice_ids(NoticeKind::Disabled).await;
    assert_eq!(by_channel, ["disabled-ep_a-1", "disabled-ep_a-1"], "one for AMQP and one for e-mail");
    fixture.enable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.disable("ep_a").await;
    fixture.disable("ep_a").await;
    let notices: Vec<String> = fixture.settle_notices().await.into_iter().map(|outgoing| outgoing.notice.id).collect();
    let count = |id: &str| notices.iter().filter(|notice| *notice == id).count();
    assert_eq!((count("enabled-ep_a-2"), count("disabled-ep_a-3"), notices.len()), (1, 2, 3));
}

async fn a_warning_is_recorded_beyond_half_of_the_quota_once_per_window(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 15).await;
    let only_of_drops = vec![format!("drops-ep_a-{}", fixture.now_ms()); 2];
    assert_eq!(fixture.notice_ids(NoticeKind::Warning).await, only_of_drops);
    fixture.fail_times("ep_a", 1).await;
    let warnings = fixture.store.lease_notices(partition_of("w"), 100).await.expect("notices");
    let warnings: Vec<_> = warnings.into_iter().filter(|it| it.notice.kind == NoticeKind::Warning).collect();
    assert_eq!(warnings.len(), 2, "one for AMQP and one for e-mail");
    let notice = &warnings[0].notice;
    assert_eq!(notice.id, format!("warning-w-{}", fixture.now_ms()));
    assert_eq!((&notice.endpoint, notice.reason.as_str(), notice.count), (&ep("ep_a"), "quota", Some(16)));

    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.advance(30 * MINUTE - SECOND);
    fixture.settle_notices().await;
    fixture.fail_times("ep_a", 16).await;
    assert_eq!(fixture.notice_ids(NoticeKind::Warning).await.len(), 0);
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.advance(SECOND);
    fixture.fail_times("ep_a", 16).await;
    assert_eq!(fixture.notice_ids(NoticeKind::Warning).await, vec![format!("warning-w-{}", fixture.now_ms()); 2]);
}

async fn quota_use_is_shown_per_endpoint(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_b").await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_c", 1).await;
    let first_ms = fixture.now_ms();
    fixture.fail_times("ep_b", 2).await;
    fixture.advance(SECOND);
    fixture.fail_times("ep_a", 3).await;
    let quota = fixture.store.quota(&ws("w")).await.expect("quota");
    assert_eq!((quota.used, quota.by_endpoint), (5, vec![(ep("ep_a"), 3), (ep("ep_b"), 2)]));
    assert_eq!(quota.next_leaves_ms, Some(first_ms + 30 * 60_000));
    let none = fixture.store.quota(&ws("none")).await.expect("quota");
    assert_eq!((none.used, none.next_leaves_ms), (0, None));
}
