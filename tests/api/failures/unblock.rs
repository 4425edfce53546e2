//! `retry` and `skip` of events that wait for something other than their own retry.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero_core::webhook::attempt_row;
use serde_json::json;

use crate::console::Browser;
use crate::moving::imports::imported;
use crate::pages::outage::assert_shows;
use crate::service::{Service, StoreKind, lane};

promises! {
    retrying_the_event_behind_a_skipped_one_ends_the_pause_of_the_receiver,
    a_held_event_is_retried_by_enabling_and_the_refusal_says_so,
    a_refusal_names_the_event_that_is_in_the_way,
    the_page_of_an_event_offers_no_action_that_would_be_refused,
}

const HOUR: Duration = Duration::from_secs(3_600);

async fn claim(service: &Service, endpoint: &str, index: u16) -> Claim {
    service.store.claim_uncached(&[ClaimRequest::new(lane(endpoint, index), Token(7), None)]).await.unwrap().remove(0)
}

/// Records that the receiver has answered a claimed event with 429.
async fn refuse(service: &Service, claim: Claim, retry_after: Option<Duration>) {
    let Claim::Leased(lease) = claim else { panic!("{claim:?}") };
    let attempted =
        FinishedAttempt::new(AttemptResult::Response { status: 429, excerpt: String::new() }, Duration::ZERO);
    let row = attempt_row(&lease, Outcome::Failed(FailureReason::Status), Some(&attempted), service.api.clock.unix());
    let commit = Commit::of(&lease, row, AfterFailure::RetryAfter(Duration::from_secs(30)));
    service.store.commit(&[Commit { retry_after, ..commit }]).await.unwrap();
}

async fn retrying_the_event_behind_a_skipped_one_ends_the_pause_of_the_receiver(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    service.append(&path, "e2").await;
    refuse(&service, claim(&service, &path, 0).await, Some(HOUR)).await;
    assert_eq!(service.post(&format!("{path}/events/e1/skip"), "").await.status, 200);
    assert!(matches!(claim(&service, &path, 0).await, Claim::Waiting(HOUR)), "the pause outlasts the skip");

    let retried = service.post(&format!("{path}/events/e2/retry"), "").await;
    assert_eq!(retried.status, 200, "{retried:?}");
    let next = claim(&service, &path, 0).await;
    assert!(matches!(&next, Claim::Leased(lease) if lease.event.id.as_str() == "e2"), "{next:?}");

    service.append(&path, "e3").await;
    refuse(&service, next, Some(HOUR)).await;
    service.post(&format!("{path}/events/e2/skip"), "").await;
    let page = format!("{}/events/e3", path.replace("/v1", "/console"));
    let page = Browser::of(&service, "acme", false).await.get(&page).await.text;
    assert!(page.contains("/e3/retry") && !page.contains("/e3/skip"), "{page}");
}

async fn a_held_event_is_retried_by_enabling_and_the_refusal_says_so(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"on_exhausted": "hold"})).await;
    service.append(&path, "e1").await;
    service.attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::Hold).await;
    let problem = service.post(&format!("{path}/events/e1/retry"), "").await.problem();
    assert!(problem.starts_with("409 conflict") && problem.ends_with("enable it to send the event"), "{problem}");

    let page = format!("{}/events/e1", path.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let shown = browser.get(&format!("{page}/skip")).await;
    assert_shows(
        &browser.send_and_follow(&shown, &format!("{page}/retry"), &[]).await.text,
        &["Enable it to send this event."],
    );
}

async fn a_refusal_names_the_event_that_is_in_the_way(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"lanes": 2})).await;
    for (index, event) in [(0, "probe"), (0, "behind"), (1, "beside")] {
        service.append_to(&path, index, event, "{}").await;
    }
    for claim in [claim(&service, &path, 0).await, claim(&service, &path, 1).await] {
        refuse(&service, claim, None).await;
    }
    for event in ["behind", "beside"] {
        let problem = service.post(&format!("{path}/events/{event}/retry"), "").await.problem();
        assert!(problem.ends_with("it waits for the event probe, so retry or skip that one"), "{problem}");
    }
}

async fn the_page_of_an_event_offers_no_action_that_would_be_refused(kind: StoreKind) {
    for is_being_sent in [false, true] {
        let service = Service::start(kind).await;
        let path = service.endpoint().await;
        let mut browser = Browser::of(&service, "acme", false).await;
        let page = format!("{}/events/e1", path.replace("/v1", "/console"));
        service.append(&path, "e1").await;
        let retry = AfterFailure::RetryAfter(Duration::from_secs(30));
        service.attempt(&path, Outcome::Failed(FailureReason::Status), retry).await;
        let shown = browser.get(&page).await.text;
        assert!(shown.contains("/e1/retry") && shown.contains("/e1/skip"), "{shown}");

        if is_being_sent {
            assert_eq!(service.post(&format!("{path}/events/e1/retry"), "").await.status, 200);
            assert!(matches!(claim(&service, &path, 0).await, Claim::Leased(_)));
        } else {
            assert_eq!(service.post(&format!("{path}/disable"), "{}").await.status, 200);
            assert_eq!(service.post(&format!("{path}/enable"), r#"{"backlog": "deliver"}"#).await.status, 200);
        }
        let queue = browser.get(&page.replace("events/e1", "queue")).await.text;
        assert!(!queue.contains("/e1/retry") && !queue.contains("/e1/skip"), "{queue}");
        let shown = browser.get(&page).await.text;
        assert!(is_being_sent || !shown.contains("Waiting for a retry"), "{shown}");
        for action in ["retry", "skip"] {
            assert!(!shown.contains(&format!("/e1/{action}")), "{shown}");
            assert_eq!(service.post(&format!("{path}/events/e1/{action}"), "").await.status, 409);
        }
    }
}
