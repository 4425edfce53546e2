//! The warning that an endpoint's events stay late.

use std::time::Duration;

use recadero_core::reporting::notice::{Channel, WarningCause};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, Postponement};
use recadero_core::store::records::Config;

use super::health::fail_with;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, StoreFixture, due_round, ep, lane, partition_of, ws};

promises! {
    the_owner_is_warned_after_an_hour_behind_and_at_most_once_a_day,
    an_endpoint_that_catches_up_within_another_hour_causes_no_warning,
    time_spent_disabled_does_not_count_as_a_delay,
    time_in_an_outage_of_ours_does_not_count_as_a_delay,
    a_channel_that_answers_429_for_an_hour_causes_the_warning,
    the_hour_begins_again_when_the_endpoint_has_caught_up,
}

const MINUTE: Duration = Duration::from_secs(60);

/// What happens in each minute.
#[derive(Clone, Copy)]
enum Minute {
    Delivers,
    Refuses,
    IsPostponed,
    /// Nothing is attempted.
    Rests,
}

/// An endpoint that may get one event a minute, and has this many.
async fn behind(open: &Open, events: u64, format: BodyFormat) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, Policy { gentle_enable: false, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    let current = fixture.endpoint("ep_a").await.config;
    let rate = Some(Rate { events: 1, per_seconds: 60, burst: 1 });
    let config = Config { version: current.version + 1, rate, format, ..current };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    publish(&fixture, events).await;
    fixture
}

async fn publish(fixture: &StoreFixture, events: u64) {
    let ids: Vec<_> = (0..events).map(|number| format!("{}-{number}", fixture.now_ms())).collect();
    fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
}

/// Lets minutes pass, with the maintenance that is due. Returns those in which the owner is warned, from 1.
async fn warned(fixture: &StoreFixture, minutes: u64, minute: Minute) -> Vec<u64> {
    let mut warned = Vec::new();
    for number in 1..=minutes {
        fixture.advance(MINUTE);
        if !matches!(minute, Minute::Rests)
            && let Claim::Leased(lease) = fixture.claim(&lane("ep_a")).await
        {
            match minute {
                Minute::Refuses => drop(fail_with(fixture, &lease, 429).await),
                Minute::IsPostponed => {
                    let postponement = Postponement { wait: MINUTE, may_lose_events: false };
                    fixture.store.postpone(&[(lease.lane.clone(), lease.token)], postponement).await.expect("postpone");
                }
                _ => drop(fixture.deliver(&lease).await),
            }
        }
        for (workspace, endpoint) in due_round(&*fixture.store, partition_of("w")).await.late {
            let finding = fixture.report(endpoint.as_str()).await.delay_finding();
            fixture.store.record_delay(&workspace, &endpoint, finding).await.expect("record_delay");
        }
        let mails = fixture.settle_notices().await.into_iter().filter(|it| it.channel == Channel::Mail);
        for notice in mails.map(|it| it.notice).filter(|it| it.reason == "behind") {
            assert_eq!(notice.id, format!("delayed-ep_a-{}", fixture.now_ms()));
            assert_eq!(notice.cause, Some(WarningCause::Delayed));
            assert_eq!(notice.count, Some(fixture.endpoint("ep_a").await.backlog_events));
            warned.push(number);
        }
    }
    warned
}

async fn the_owner_is_warned_after_an_hour_behind_and_at_most_once_a_day(open: &Open) {
    let fixture = behind(open, 300, BodyFormat::Json).await;
    // The events are late after the first minute.
    assert_eq!(warned(&fixture, 81, Minute::Delivers).await, [61]);
    fixture.advance(23 * HOUR);
    assert_eq!(warned(&fixture, 55, Minute::Delivers).await, [40]);
}

async fn an_endpoint_that_catches_up_within_another_hour_causes_no_warning(open: &Open) {
    let fixture = behind(open, 120, BodyFormat::Json).await;
    assert_eq!(warned(&fixture, 120, Minute::Delivers).await, [0; 0]);
}

async fn time_spent_disabled_does_not_count_as_a_delay(open: &Open) {
    let fixture = behind(open, 300, BodyFormat::Json).await;
    assert_eq!(warned(&fixture, 41, Minute::Delivers).await, [0; 0]);
    fixture.disable("ep_a").await;
    assert_eq!(warned(&fixture, 70, Minute::Delivers).await, [0; 0]);
    fixture.enable("ep_a").await;
    assert_eq!(warned(&fixture, 30, Minute::Delivers).await, [21]);
}

async fn time_in_an_outage_of_ours_does_not_count_as_a_delay(open: &Open) {
    let fixture = behind(open, 300, BodyFormat::Json).await;
    assert_eq!(warned(&fixture, 41, Minute::Delivers).await, [0; 0]);
    assert_eq!(warned(&fixture, 70, Minute::IsPostponed).await, [0; 0]);
    assert_eq!(warned(&fixture, 70, Minute::Rests).await, [0; 0]);
    // No process runs at all.
    fixture.advance(2 * HOUR);
    // The first minute of the outage has counted, because no attempt was overdue yet.
    assert_eq!(warned(&fixture, 30, Minute::Delivers).await, [20]);
}

async fn a_channel_that_answers_429_for_an_hour_causes_the_warning(open: &Open) {
    let fixture = behind(open, 1, BodyFormat::Slack).await;
    assert_eq!(warned(&fixture, 70, Minute::Refuses).await, [61]);
}

async fn the_hour_begins_again_when_the_endpoint_has_caught_up(open: &Open) {
    let fixture = behind(open, 50, BodyFormat::Json).await;
    assert_eq!(warned(&fixture, 55, Minute::Delivers).await, [0; 0]);
    publish(&fixture, 300).await;
    assert_eq!(warned(&fixture, 65, Minute::Delivers).await, [61]);
}
