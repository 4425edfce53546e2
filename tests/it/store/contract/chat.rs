//! The rules of the chat services: their rates, and what 429 and 404 mean.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use recadero_core::failures::recent_failures;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::Claim;
use recadero_core::store::records::{Config, PutResult, Workspace};

use super::failures::health::{fail_with, failure, fixture_with_lanes, nth};
use crate::fixtures::workspace_on;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, StoreFixture, ep, ws};

promises! {
    a_channel_without_its_own_rate_has_the_lower_one_of_service_and_workspace,
    a_busy_channel_pauses_without_using_the_quota_and_a_deleted_one_is_disabled,
    a_channel_that_stays_busy_loses_no_event_and_is_not_blamed_for_the_quota,
    a_channel_whose_url_is_revoked_is_disabled_as_gone,
}

async fn configure(fixture: &StoreFixture, format: BodyFormat, rate: Option<Rate>) {
    let current = fixture.endpoint("ep_a").await.config;
    let config = Config { version: current.version + 1, format, rate, ..current };
    assert_eq!(fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.unwrap(), PutResult::Done);
}

async fn a_channel_without_its_own_rate_has_the_lower_one_of_service_and_workspace(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    let per_minute = |events| Some(Rate { events, per_seconds: 60, burst: 5 });
    for (format, own, of_workspace, expected) in [
        (BodyFormat::Slack, None, None, (1_000, 1)),
        (BodyFormat::Slack, None, per_minute(6), (10_000, 1)),
        (BodyFormat::Slack, None, per_minute(600), (1_000, 1)),
        (BodyFormat::Slack, per_minute(6_000), per_minute(6), (10, 5)),
        (BodyFormat::Json, None, None, (0, 0)),
    ] {
        configure(&fixture, format, own).await;
        let record = Workspace { rate: of_workspace, ..workspace_on("advanced") };
        fixture.store.put_workspace(&ws("w"), &record).await.unwrap();
        let pace = fixture.endpoint("ep_a").await.health.pace;
        assert_eq!((pace.interval_us / 1_000, pace.burst), expected);
    }
}

async fn a_channel_that_stays_busy_loses_no_event_and_is_not_blamed_for_the_quota(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    configure(&fixture, BodyFormat::Slack, None).await;
    for _ in 0..6 {
        fixture.advance(HOUR);
        let lease = fixture.lease(&nth(0)).await;
        assert_eq!(lease.attempt, 1);
        assert!(!fail_with(&fixture, &lease, 429).await.dropped);
    }
    let at_ms = fixture.endpoint("ep_a").await.last_attempt.unwrap().at_ms;
    let blamed = recent_failures(&*fixture.store, &Policy::default(), &ws("w"), &ep("ep_a"), at_ms).await.unwrap();
    assert!(blamed.is_empty());
}

async fn a_busy_channel_pauses_without_using_the_quota_and_a_deleted_one_is_disabled(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    configure(&fixture, BodyFormat::Discord, None).await;
    fail_with(&fixture, &fixture.lease(&nth(0)).await, 429).await;
    assert!(matches!(fixture.claim(&nth(1)).await, Claim::Held));
    assert_eq!(fixture.quota_used().await, 0);

    fixture.advance(HOUR);
    fail_with(&fixture, &fixture.lease(&nth(0)).await, 500).await;
    assert_eq!(fixture.quota_used().await, 1);

    fixture.advance(HOUR);
    fail_with(&fixture, &fixture.lease(&nth(0)).await, 404).await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.disabled.unwrap().reason, endpoint.backlog_events), (DisableReason::Gone, 2));
}

async fn a_channel_whose_url_is_revoked_is_disabled_as_gone(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    configure(&fixture, BodyFormat::Slack, None).await;
    for (body, expected) in [("invalid_blocks", None), ("invalid_token", Some(DisableReason::Gone))] {
        fixture.advance(HOUR);
        let mut commit = failure(&fixture, &fixture.lease(&nth(0)).await, 400);
        body.clone_into(&mut Arc::make_mut(&mut commit.row).excerpt);
        fixture.commit(&commit).await;
        assert_eq!(fixture.endpoint("ep_a").await.disabled.map(|disabled| disabled.reason), expected);
    }
}
