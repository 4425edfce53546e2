//! The rules of the chat services: their rates, and what 429 and 404 mean.

use recadero::store::lease::Claim;
use recadero::store::records::{Config, PutResult, Workspace};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;

use super::health::{fail_with, fixture_with_lanes, nth};
use crate::fixtures::workspace_on;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, StoreFixture, ep, ws};

promises! {
    a_channel_without_its_own_rate_has_the_lower_one_of_service_and_workspace,
    a_busy_channel_pauses_without_using_the_quota_and_a_deleted_one_is_disabled,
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
