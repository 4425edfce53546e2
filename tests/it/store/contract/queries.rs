//! Queries of the API and the console: endpoints, the log, statistics and payloads.

use recadero_core::store::records::UrlPart;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::attempts::remark::{Address, CertificateFault, DialFailure, Dials, Remark};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Policy;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::append::{Append, AppendOutcome};
use recadero_core::store::history::PastEvent;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::{AttemptRow, HourStats, PutResult, ResendFrom};
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::seek::Seek;

use super::failures::health::fail_with;
use crate::store::backends::{Open, START_MS};
use crate::store::store_fixture::{
    HOUR, LEASE, MINUTE, SECOND, StoreFixture, contact, ep, ev, expect_next, failed, lane, lane_of, ws,
};

promises! {
    an_endpoint_shows_its_backlog_and_last_attempt,
    selected_endpoints_are_returned_in_the_requested_order,
    the_log_is_paged_newest_first_and_new_rows_do_not_shift_the_pages,
    the_log_keeps_old_failures_complete_and_summaries_of_old_deliveries,
    a_row_keeps_its_remarks_until_it_becomes_a_summary,
    the_history_says_what_became_of_each_event,
    the_history_begins_with_the_first_known_event,
    the_newest_kept_payloads_come_first,
    the_rows_of_the_log_have_a_maximum_age,
    statistics_are_counted_per_hour,
    statistics_cover_the_last_24_hours,
    statistics_add_up_lanes_that_were_used_on_different_days,
    statistics_include_the_lanes_of_ended_generations,
    each_lane_keeps_the_payloads_of_its_last_delivered_events,
    the_payload_of_the_last_delivered_event_with_an_id_is_returned,
    a_payload_is_available_while_its_event_is_waiting_attempted_kept_or_dropped,
    a_payload_is_found_in_a_large_backlog,
    dropped_events_are_paged_by_sequence_number,
    an_unknown_endpoint_has_no_data,
    the_overview_counts_all_endpoints_and_lists_those_that_need_attention,
    the_overview_ranks_endpoints_by_their_events,
    endpoints_and_events_are_found_without_their_workspace,
    retrying_lanes_are_listed_with_the_most_events_first,
    events_that_cannot_be_delivered_are_counted_by_the_status_of_their_endpoint,
}

async fn an_endpoint_shows_its_backlog_and_last_attempt(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let idle = fixture.endpoint("ep_a").await;
    assert_eq!((idle.backlog_events, idle.oldest_ms, idle.last_attempt), (0, None, None));
    let first_ms = fixture.now_ms();
    fixture.publish(&["1"]).await;
    fixture.advance(SECOND);
    fixture.publish(&["2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.backlog_events, endpoint.oldest_ms), (2, Some(first_ms)));
    let commit = fixture.commit_of(&lease, Outcome::Delivered);
    fixture.commit(&commit).await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.backlog_events, endpoint.oldest_ms), (1, Some(first_ms + 1_000)));
    let last = endpoint.last_attempt.expect("the attempt is logged");
    assert_eq!((last.number, &last.row, last.next_attempt_ms), (1, &*commit.row, None));
}

async fn selected_endpoints_are_returned_in_the_requested_order(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 2).await;
    fixture.create_endpoint("ep_c", 1).await;
    fixture.publish(&["1"]).await;
    let among = async |ids: &[&str]| {
        let ids: Vec<_> = ids.iter().map(|id| ep(id)).collect();
        fixture.store.endpoints_among(&ws("w"), &ids).await.expect("endpoints")
    };
    assert_eq!(
        among(&["ep_c", "ep_none", "ep_a"]).await,
        [fixture.endpoint("ep_c").await, fixture.endpoint("ep_a").await]
    );
    assert_eq!(among(&[]).await, []);
    assert_eq!(fixture.store.endpoints_among(&ws("none"), &[ep("ep_a")]).await.expect("endpoints"), []);
}

async fn the_log_is_paged_newest_first_and_new_rows_do_not_shift_the_pages(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    fixture.deliver_all().await;
    let page = async |before, limit| {
        let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), before, limit).await.expect("attempts");
        rows.into_iter().map(|row| (row.number, row.row.event_id.to_string())).collect::<Vec<_>>()
    };
    let first = page(None, 2).await;
    assert_eq!(first, [(4, "4".to_owned()), (3, "3".to_owned())]);
    fixture.publish(&["5"]).await;
    fixture.deliver_all().await;
    assert_eq!(page(Some(3), 10).await, [(2, "2".to_owned()), (1, "1".to_owned())]);
    assert_eq!(page(Some(1), 10).await, []);
}

async fn the_log_keeps_old_failures_complete_and_summaries_of_old_deliveries(open: &Open) {
    let mut policy = Policy::default();
    (policy.limits.log_attempts, policy.limits.log_events) = (2, 3);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    for id in ["1", "2", "3", "4", "5", "6", "7", "8", "9"] {
        fixture.publish(&[id]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        // Events 1, 4 and 7 fail.
        let outcome = if id.parse::<u32>().expect("a number") % 3 == 1 { failed() } else { Outcome::Delivered };
        let base = fixture.commit_of(&lease, outcome);
        let row = Arc::new(AttemptRow { excerpt: "text".to_owned(), ..(*base.row).clone() });
        fixture.commit(&Commit { row, next: AfterFailure::Drop, ..base }).await;
    }
    let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts");
    let shown = rows.iter().map(|row| (row.number, row.seq, row.row.excerpt.is_empty(), row.row.is_summary()));
    let complete = |number| (number, number, false, false);
    let summary = |number| (number, number, true, true);
    assert_eq!(
        shown.collect::<Vec<_>>(),
        [complete(9), complete(8), complete(7), summary(6), summary(5), complete(4), summary(3)],
        "the last 2 rows, 2 older failures and 3 summaries"
    );
    let page = fixture.store.attempts(&ws("w"), &ep("ep_a"), Some(7), 2).await.expect("attempts");
    assert_eq!(page, rows[3..5]);
}

async fn a_row_keeps_its_remarks_until_it_becomes_a_summary(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_attempts = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let cause = Remark::Certificate(CertificateFault::Name, "for \"ñ.example\"".to_owned());
    let dials = Dials {
        connected: Some(Address::Public([1, 1, 1, 1].into())),
        failed: vec![(Address::Internal(1), DialFailure::Refused)],
        more: 0,
    };
    let remarks = vec![Remark::TokenServer(Box::new(cause)), Remark::Dials(dials)];
    for (id, outcome) in [("1", failed()), ("2", Outcome::Delivered), ("3", Outcome::Delivered)] {
        fixture.publish(&[id]).await;
        let base = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, outcome);
        let row = Arc::new(AttemptRow { detail: "text".to_owned(), remarks: remarks.clone(), ..(*base.row).clone() });
        fixture.commit(&Commit { row, next: AfterFailure::Drop, ..base }).await;
    }
    let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts");
    let kept: Vec<_> = rows.into_iter().map(|attempt| attempt.row.remarks).collect();
    assert_eq!(kept, [remarks.clone(), Vec::new(), remarks]);
}

/// Events of the history: number, id, state and reason.
async fn history(fixture: &StoreFixture, after: u64, limit: usize) -> (Vec<(u64, String, String)>, Option<u64>) {
    let history = fixture.store.history(&ws("w"), &ep("ep_a"), after, limit).await.expect("history");
    let state = |event: &PastEvent| [event.state.as_str(), event.state.reason().unwrap_or_default()].join(" ");
    let events = history.events.iter().map(|event| (event.seq, event.id.to_string(), state(event).trim().to_owned()));
    (events.collect(), history.next)
}

async fn the_history_says_what_became_of_each_event(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_attempts = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1", "2", "3", "4", "5"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&second, failed()) }).await;
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("2")]).await.expect("resend");
    let third = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&fixture.commit_of(&third, Outcome::Skipped(SkipReason::Unsubscribed))).await;
    let expected = [
        (1, "1", "delivered"),
        (2, "2", "dropped retries"),
        (3, "3", "skipped unsubscribed"),
        (4, "4", "waiting"),
        (5, "5", "waiting"),
        (6, "2", "waiting"),
    ];
    let expected = expected.map(|(seq, id, state)| (seq, id.to_owned(), state.to_owned()));
    assert_eq!(history(&fixture, 0, 10).await, (expected.to_vec(), None));
    assert_eq!(history(&fixture, 1, 3).await, (expected[1..4].to_vec(), Some(4)));
    assert_eq!(history(&fixture, 4, 2).await, (expected[4..].to_vec(), None));
    assert_eq!(history(&fixture, 6, 2).await, (vec![], None));
}

async fn the_history_begins_with_the_first_known_event(open: &Open) {
    let mut policy = Policy::default();
    (policy.limits.log_attempts, policy.limits.log_events) = (1, 2);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1", "2", "3", "4", "5", "6", "7", "8"]).await;
    fixture.deliver_all().await;
    assert_eq!(history(&fixture, 0, 3).await, (vec![], Some(5)));
    let delivered = |seq: u64| (seq, seq.to_string(), "delivered".to_owned());
    assert_eq!(history(&fixture, 5, 2).await, (vec![delivered(6), delivered(7)], Some(7)));
    assert_eq!(history(&fixture, 7, 2).await, (vec![delivered(8)], None));
}

async fn the_newest_kept_payloads_come_first(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    for (id, contact) in [("1", 0), ("2", 1), ("3", 1), ("4", 0)] {
        deliver_for_contact(&fixture, id, contact).await;
    }
    let kept = fixture.store.kept_payloads(&ws("w"), &ep("ep_a"), 3).await.expect("payloads");
    assert_eq!(kept.iter().map(|event| event.id.as_str()).collect::<Vec<_>>(), ["4", "3", "2"]);
    assert!(kept.iter().all(|event| !event.body.is_empty()));
}

async fn the_rows_of_the_log_have_a_maximum_age(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_age = HOUR;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    fixture.advance(MINUTE);
    fixture.publish(&["2"]).await;
    fixture.deliver_all().await;
    let rows = async || fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts").len();
    fixture.advance(59 * MINUTE - Duration::from_millis(1));
    fixture.run_maintenance().await;
    assert_eq!(rows().await, 2);
    fixture.advance(Duration::from_millis(1));
    fixture.run_maintenance().await;
    assert_eq!(rows().await, 1);
}

async fn statistics_are_counted_per_hour(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    fixture.advance(HOUR - SECOND);
    for (duration_ms, outcome) in [(50, Outcome::Delivered), (51, failed()), (5_001, failed())] {
        let lease = fixture.lease(&lane("ep_a")).await;
        let base = fixture.commit_of(&lease, outcome);
        let row = Arc::new(AttemptRow { duration_ms, ..(*base.row).clone() });
        fixture.commit(&Commit { row, next: AfterFailure::Drop, wants_next: false, ..base }).await;
        fixture.advance(SECOND);
    }
    let first =
        HourStats { hour_ms: START_MS, delivered: 1, failed: 0, dropped: 0, durations: [1, 0, 0, 0, 0, 0, 0, 0] };
    let second = HourStats {
        hour_ms: START_MS + 3_600_000,
        delivered: 0,
        failed: 2,
        dropped: 2,
        durations: [0, 1, 0, 0, 0, 0, 0, 1],
    };
    assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats"), [first, second]);
}

async fn statistics_cover_the_last_24_hours(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    fixture.advance(24 * HOUR - SECOND);
    assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats").len(), 1);
    fixture.advance(SECOND);
    assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats"), []);
}

/// Publishes an event for a contact and delivers it.
async fn deliver_for_contact(fixture: &StoreFixture, id: &str, hash: u64) {
    fixture.publish_for_contact(id, hash).await;
    assert_eq!(fixture.deliver_all().await, [id]);
}

/// The start of each hour with attempts, in hours since the test began, and the number of deliveries.
async fn deliveries_by_hour(fixture: &StoreFixture) -> Vec<(u64, u64)> {
    let stats = fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats");
    stats.iter().map(|hour| ((hour.hour_ms - START_MS) / 3_600_000, hour.delivered)).collect()
}

async fn statistics_add_up_lanes_that_were_used_on_different_days(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    deliver_for_contact(&fixture, "1", 2).await;
    fixture.advance(24 * HOUR);
    deliver_for_contact(&fixture, "2", 3).await;
    fixture.advance(HOUR);
    deliver_for_contact(&fixture, "3", 3).await;
    deliver_for_contact(&fixture, "4", 2).await;
    assert_eq!(deliveries_by_hour(&fixture).await, [(24, 1), (25, 2)]);
}

async fn statistics_include_the_lanes_of_ended_generations(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_payloads = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    deliver_for_contact(&fixture, "1", 2).await;
    fixture.change_lanes("ep_a", 2).await;
    deliver_for_contact(&fixture, "2", 2).await;
    fixture.advance(LEASE);
    fixture.run_maintenance().await;
    let first = fixture.store.payload(&ws("w"), &ep("ep_a"), &ev("1")).await.expect("payload");
    assert_eq!(first, None, "the old lane was deleted");
    assert_eq!(deliveries_by_hour(&fixture).await, [(0, 2)]);
}

async fn each_lane_keeps_the_payloads_of_its_last_delivered_events(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_payloads = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("odd", 3).await;
    for number in 1..=40 {
        fixture.publish_for_contact(&format!("even-{number}"), 2).await;
    }
    fixture.deliver_all().await;
    let payload = async |id: &str| fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("payload");
    assert!(payload("odd").await.is_some(), "the limit applies to each lane");
    assert_eq!(payload("even-39").await.map(|event| event.body), Some("{\"id\":\"even-39\"}".into()));
    assert!(payload("even-40").await.is_some());
    for number in 1..=38 {
        assert_eq!(payload(&format!("even-{number}")).await, None, "event {number}");
    }
}

async fn the_payload_of_the_last_delivered_event_with_an_id_is_returned(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    let publish = async |text: &'static str, hash| {
        let event = Append { body: text.into(), ..fixture.event("w", "1", contact(hash)).await };
        assert_eq!(fixture.append(&[event]).await.outcomes, [AppendOutcome::Stored]);
        fixture.deliver_all().await;
        // The id is forgotten, so it can be published again.
        fixture.advance(2 * fixture.policy.limits.dedupe_window);
        let payload = fixture.store.payload(&ws("w"), &ep("ep_a"), &ev("1")).await.expect("payload");
        assert_eq!(payload.expect("the payload is kept").body, text);
    };
    publish("in the second lane", 3).await;
    publish("in the first lane", 2).await;
    publish("in the second lane again", 3).await;
    assert_eq!(fixture.change_lanes("ep_a", 1).await, PutResult::Done);
    let payload = fixture.store.payload(&ws("w"), &ep("ep_a"), &ev("1")).await.expect("payload");
    assert_eq!(payload.expect("the payload is kept").body, "in the second lane again", "the lane generation has ended");
    publish("in the new lane", 3).await;
}

async fn a_payload_is_available_while_its_event_is_waiting_attempted_kept_or_dropped(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let has = async |id| fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("payload").is_some();
    fixture.publish(&["1", "2"]).await;
    assert_eq!((has("1").await, has("2").await), (true, true), "both events are waiting");
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((has("1").await, has("2").await), (true, true), "the first event is leased, the second is waiting");
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    assert!(has("1").await, "the event was dropped");
    assert_eq!(fixture.deliver_all().await, ["2"]);
    assert!(has("2").await, "the event was delivered");
    assert!(!has("3").await);
}

async fn a_payload_is_found_in_a_large_backlog(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 3).await;
    let names: Vec<String> = (0..2_500).map(|number| format!("e{number}")).collect();
    // One lane gets all events without a contact. The others are short.
    fixture.publish_for_contact("first", 1).await;
    fixture.publish_for_contact("other", 2).await;
    for group in names.chunks(100) {
        fixture.publish(&group.iter().map(String::as_str).collect::<Vec<_>>()).await;
    }
    fixture.publish_for_contact("last", 1).await;
    let body = async |id: &str| {
        let found = fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("payload");
        found.map(|event| String::from_utf8_lossy(&event.body).into_owned())
    };
    for id in ["first", "other", "e0", "e999", "e1000", "e1001", "e2499", "last"] {
        assert_eq!(body(id).await, Some(format!("{{\"id\":\"{id}\"}}")), "{id}");
    }
    assert_eq!(body("e2500").await, None);
}

async fn dropped_events_are_paged_by_sequence_number(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    let page = async |seek, limit| {
        let rows = fixture.store.dropped(&ws("w"), &ep("ep_a"), seek, limit).await.expect("dropped");
        rows.into_iter().map(|row| (row.seq, row.event.id.to_string())).collect::<Vec<_>>()
    };
    let first = page(Seek::First, 2).await;
    assert_eq!(first.iter().map(|(_, id)| id.as_str()).collect::<Vec<_>>(), ["1", "2"]);
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("1")]).await.expect("resend");
    let second = page(Seek::After(first[1].0), 10).await;
    assert_eq!(second.iter().map(|(_, id)| id.as_str()).collect::<Vec<_>>(), ["3"]);
    assert_eq!(page(Seek::Before(second[0].0), 10).await, first[1..]);
    let all = page(Seek::First, 10).await;
    assert_eq!(page(Seek::Before(second[0].0 + 1), 1).await, all[1..2], "the nearest ones");
}

async fn an_unknown_endpoint_has_no_data(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for (workspace, endpoint) in [("w", "ep_none"), ("none", "ep_a")] {
        let (workspace, endpoint) = (ws(workspace), ep(endpoint));
        assert_eq!(fixture.store.endpoint(&workspace, &endpoint).await.expect("endpoint"), None);
        assert_eq!(fixture.store.attempts(&workspace, &endpoint, None, 10).await.expect("attempts"), []);
        assert_eq!(fixture.store.stats(&workspace, &endpoint).await.expect("stats"), []);
        assert_eq!(fixture.store.dropped(&workspace, &endpoint, Seek::First, 10).await.expect("dropped"), []);
        assert_eq!(fixture.store.payload(&workspace, &endpoint, &ev("1")).await.expect("payload"), None);
    }
}

async fn the_overview_counts_all_endpoints_and_lists_those_that_need_attention(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_well").await;
    for endpoint in ["ep_a", "ep_b", "ep_c"] {
        fixture.create_endpoint(endpoint, 1).await;
    }
    fixture.publish(&["1", "2"]).await;
    for endpoint in ["ep_b", "ep_a"] {
        let lease = fixture.lease(&lane(endpoint)).await;
        fixture.commit(&Commit { wants_next: false, ..fixture.commit_of(&lease, failed()) }).await;
        fixture.advance(SECOND);
    }
    for endpoint in ["ep_c", "ep_b"] {
        fixture.disable(endpoint).await;
        fixture.advance(SECOND);
    }
    let overview = async || {
        let overview = fixture.store.overview(10).await.expect("overview");
        let mut attention = fixture.store.attention().await.expect("attention").found;
        attention.disabled.sort();
        let disabled: Vec<_> = attention.disabled.iter().map(|(_, (_, id))| id.as_str()).collect();
        let troubled: Vec<_> = attention.troubled.iter().map(|(_, id)| id.as_str()).collect();
        (overview.backlog_events, overview.endpoints, disabled.join(" "), troubled.join(" "))
    };
    use EndpointStatus::{Disabled, Enabled};
    let (backlog, endpoints, disabled, suspect) = overview().await;
    assert_eq!((backlog, endpoints), (8, vec![(Enabled, 2), (Disabled, 2)]));
    assert_eq!((disabled.as_str(), suspect.as_str()), ("ep_c ep_b", "ep_a ep_b"));
    fixture.store.enable_fully(&ws("w"), &ep("ep_b"), true).await.expect("enable");
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_c")).await.expect("delete_endpoint");
    let (backlog, endpoints, disabled, suspect) = overview().await;
    assert_eq!((backlog, endpoints), (4, vec![(Enabled, 3)]));
    assert_eq!((disabled.as_str(), suspect.as_str()), ("", "ep_a ep_b"), "the last attempt of ep_b has failed");
}

async fn the_overview_ranks_endpoints_by_their_events(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    for (id, endpoint) in [("1", "ep_a"), ("2", "ep_b"), ("3", "ep_b")] {
        let event = Append { lanes: vec![lane(endpoint)], ..fixture.event("w", id, None).await };
        fixture.append(&[event]).await;
        fixture.advance(SECOND);
    }
    let ranks = async |limit| {
        let overview = fixture.store.overview(limit).await.expect("overview");
        [overview.largest, overview.oldest]
            .map(|all| all.into_iter().map(|(_, id)| id.to_string()).collect::<Vec<_>>().join(" "))
    };
    fixture.run_maintenance().await;
    assert_eq!(ranks(10).await, ["ep_b ep_a", "ep_a ep_b"]);
    assert_eq!(ranks(1).await, ["ep_b", "ep_a"]);
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.expect("delete_endpoint");
    assert_eq!(ranks(10).await, ["ep_a", "ep_a"]);
    fixture.disable("ep_a").await;
    fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
    fixture.run_maintenance().await;
    assert_eq!(ranks(10).await, ["", ""], "its events were discarded");
}

async fn endpoints_and_events_are_found_without_their_workspace(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1"]).await;
    let url = fixture.endpoint("ep_b").await.config.url;
    let find = async |text: &str, limit| {
        let found = fixture.store.find_endpoints(text, UrlPart::Whole, limit).await.expect("find_endpoints").found;
        let mut found: Vec<_> = found.into_iter().map(|(workspace, id)| format!("{workspace}/{id}")).collect();
        found.sort();
        found
    };
    assert_eq!(find("ep_b", 10).await, ["w/ep_b"], "by id");
    assert_eq!(find(&url, 10).await, ["w/ep_a", "w/ep_b"], "by URL");
    assert_eq!(find(&url[8..12], 1).await.len(), 1, "by a part of the URL, with a limit");
    assert_eq!(find("ep_", 10).await, [""; 0], "a part of an id is not enough");
    assert_eq!(fixture.store.find_event(&ev("1")).await.expect("find_event").found, [ws("w")]);
    assert_eq!(fixture.store.find_event(&ev("2")).await.expect("find_event").found, []);
}

async fn retrying_lanes_are_listed_with_the_most_events_first(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 4).await;
    let retrying = async |limit| {
        let lanes = fixture.store.retrying(&ws("w"), &ep("ep_a"), limit).await.expect("retrying");
        let row = |it: RetryingLane| (it.lane.index, it.event.to_string(), it.attempt, it.due_ms, it.events);
        lanes.into_iter().map(row).collect::<Vec<_>>()
    };
    for (id, index) in [("a", 0), ("b", 1), ("c", 2), ("d", 2), ("e", 3), ("f", 3)] {
        let event = Append { lanes: vec![lane_of("w", "ep_a", 1, index)], ..fixture.event("w", id, None).await };
        fixture.append(&[event]).await;
    }
    assert_eq!(retrying(10).await, [], "a lane that waits for its first attempt is not retrying");
    let failed_ms = fixture.now_ms();
    for index in [0, 2, 3] {
        let lease = fixture.lease(&lane_of("w", "ep_a", 1, index)).await;
        assert_eq!(
            retrying(10).await.len(),
            usize::from(index).saturating_sub(1),
            "neither is a lane during its first attempt"
        );
        fail_with(&fixture, &lease, 404).await;
    }
    let due = Some(failed_ms + 30_000);
    let (a, c, e) = ((0, "a".into(), 2, due, 1), (2, "c".into(), 2, due, 2), (3, "e".into(), 2, due, 2));
    assert_eq!(retrying(10).await, [c.clone(), e.clone(), a.clone()]);
    assert_eq!(retrying(2).await, [c, e.clone()]);

    fixture.advance(30 * SECOND);
    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 2)).await;
    let (c, again_ms) = ((2, "c".to_owned(), 2, None, 2), fixture.now_ms() + 60_000);
    assert_eq!(retrying(10).await, [c, e.clone(), a.clone()], "the retry of c is in progress");
    fail_with(&fixture, &lease, 404).await;
    assert_eq!(retrying(1).await, [(2, "c".to_owned(), 3, Some(again_ms), 2)]);
    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 3)).await;
    fixture.commit(&Commit { wants_next: false, ..fixture.commit_of(&lease, Outcome::Delivered) }).await;
    assert_eq!(retrying(10).await.len(), 2, "a lane is no longer retrying after a delivery");

    fixture.disable("ep_a").await;
    assert_eq!(retrying(10).await, [], "the endpoint is disabled");
    fixture.enable("ep_a").await;
    assert_eq!(retrying(10).await, [], "a new retry cycle starts with a first attempt");
    assert_eq!(fixture.store.retrying(&ws("w"), &ep("ep_none"), 10).await.expect("retrying"), []);
}

async fn events_that_cannot_be_delivered_are_counted_by_the_status_of_their_endpoint(open: &Open) {
    use EndpointStatus::{Disabled, Paused};
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 2).await;
    fixture.publish(&["1", "2", "3"]).await;
    let held = async || {
        fixture.run_maintenance().await;
        let stats = fixture.partition_stats().await;
        (stats.backlog_events, stats.held_events)
    };
    assert_eq!(held().await, (6, vec![]));
    fixture.disable("ep_a").await;
    assert_eq!(held().await, (6, vec![(Disabled, 3)]));
    fixture.publish(&["4"]).await;
    assert_eq!(held().await, (8, vec![(Disabled, 4)]));
    fixture.set_plan("w", "free").await;
    assert_eq!(held().await, (8, vec![(Paused, 8)]));
    fixture.set_plan("w", "advanced").await;
    assert_eq!(held().await, (8, vec![(Disabled, 4)]));
    fixture.enable("ep_a").await;
    assert_eq!(fixture.partition_stats().await.held_events, [], "without maintenance");
    fixture.disable("ep_b").await;
    assert_eq!(held().await, (8, vec![(Disabled, 4)]));
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.expect("delete_endpoint");
    assert_eq!(fixture.partition_stats().await.held_events, []);
}
