//! *Resend* in the console, the source that a replay chooses, and its advice if the request names one.

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::WorkspaceId;
use serde_json::json;

use super::fixture::{Archived, DAY, HOUR, SECOND, names};
use crate::console::{Browser, link, location};
use crate::service::{HttpResponse, StoreKind, lane};

promises! {
    a_count_ends_before_the_deliveries_that_may_not_be_committed_yet,
    send_again_leaves_out_the_events_that_waited_at_the_count,
    a_search_refuses_a_pattern_as_its_type,
    send_again_takes_the_filters_of_the_list_wherever_the_events_are_kept,
    send_again_says_if_it_has_only_the_recent_events,
    send_again_finds_dropped_events_that_the_archive_has_no_payload_of,
    send_again_includes_the_events_from_before_the_archive,
    send_again_takes_the_events_that_were_dropped_in_a_period_and_arrived_before_it,
    a_replay_takes_the_archive_when_its_period_needs_it,
    a_replay_without_archive_says_when_the_archive_reaches_further_back,
    lost_events_name_their_copies_and_a_gap_of_the_archive,
}

/// 70 delivered events and a dropped one, of which the store has kept nothing, and then one more of each.
async fn with_history(kind: StoreKind) -> (Archived, String) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("e", 0..70)).await;
    it.drop_event(&endpoint, "lost-long-ago").await;
    it.after(8 * DAY).await.drop_event(&endpoint, "lost").await;
    it.deliver_new(&endpoint, names("new", 0..1)).await;
    it.after(HOUR).await;
    (it, endpoint)
}

/// Submits the form with this class as a browser does.
async fn submit(browser: &mut Browser, page: &HttpResponse, class: &str) -> HttpResponse {
    let form = page.text.split_once(&format!("{class}\" method=\"post\" action=\"")).expect(&page.text).1;
    let (action, form) = form.split("</form>").next().unwrap().split_once('"').unwrap();
    let inputs = form.split("type=\"hidden\" name=\"").skip(1).map(|input| Vec::from_iter(input.split('"')));
    browser.post(action, &Vec::from_iter(inputs.map(|parts| (parts[0], parts[2])))).await
}

/// Opens a list of the endpoint, and presses *Resend*.
async fn ask(browser: &mut Browser, endpoint: &str, list: &str) -> HttpResponse {
    let page = browser.get(&format!("{}/{list}", endpoint.replace("/v1", "/console"))).await;
    let pressed = submit(browser, &page, "send-again").await;
    browser.get(location(&pressed)).await
}

async fn send_again_takes_the_filters_of_the_list_wherever_the_events_are_kept(kind: StoreKind) {
    let (it, endpoint) = with_history(kind).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    for (list, expected) in [
        ("attempts", "Resend 73 events?"),
        ("attempts?outcome=delivered&event_type=message.sent", "Resend 71 events?"),
        ("attempts?outcome=failed", "Resend 2 events?"),
        ("attempts?day=2026-01-09", "Resend 2 events?"),
        ("attempts?until=2026-01-09T00:00", "Resend 71 events?"),
        ("dropped", "Resend 1 event?"),
        ("dropped?since=2026-01-05T00:00", "Resend 1 event?"),
        ("attempts?outcome=failed&contact_id=of-e-0", "No stored events match."),
    ] {
        let question = ask(&mut browser, &endpoint, list).await.text;
        assert!(question.contains(expected), "{list}: {question}");
    }
    let nothing = ask(&mut browser, &endpoint, "attempts?event_type=contact.created").await.text;
    assert!(link(&nothing, "Go back").unwrap().ends_with("/attempts?event_type=contact.created"));
    let by_status = browser.get(&format!("{}/attempts?status=5xx", endpoint.replace("/v1", "/console"))).await.text;
    assert!(!by_status.contains("Resend events"), "{by_status}");

    let question = ask(&mut browser, &endpoint, "attempts?contact_id=of-e-0").await;
    assert!(question.text.contains("Resend 1 event?") && question.text.contains("Contact ID: of-e-0"), "{question:?}");
    it.pass(HOUR / 60);
    it.append_for(&endpoint, 0, "after-the-count", Some("of-e-0"), "{}").await;
    it.deliver(&endpoint).await;
    for _ in 0..2 {
        location(&submit(&mut browser, &question, "question").await);
    }
    let replay = it.store.replay(&WorkspaceId::trusted("acme"), &lane(&endpoint, 0).endpoint).await.unwrap().unwrap();
    assert_eq!((replay.version, replay.matched, replay.filter.archive), (1, 1, true));
}

async fn send_again_says_if_it_has_only_the_recent_events(kind: StoreKind) {
    let (mut it, endpoint) = with_history(kind).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    let all = ask(&mut browser, &endpoint, "attempts?outcome=failed").await;
    it.set_away(true);
    it.restart().await;
    browser.address = it.address;
    assert_eq!(submit(&mut browser, &all, "question").await.status, 503, "it sends no fewer than it has promised");
    let replay = format!("{}/replay", endpoint.replace("/v1", "/console"));
    assert_eq!(
        browser.send_and_follow(&all, &replay, &[("state", "dropped"), ("until", "2026-01-05")]).await.status,
        503
    );
    let recent = ask(&mut browser, &endpoint, "attempts?outcome=failed").await;
    assert!(recent.text.contains("Resend 1 event?") && recent.text.contains("only the most recent"), "{recent:?}");
    it.set_away(false);
    location(&submit(&mut browser, &recent, "question").await);
    assert_eq!(it.get(&format!("{endpoint}/replay")).await.body["matched"], 1, "and no more");
}

async fn send_again_finds_dropped_events_that_the_archive_has_no_payload_of(kind: StoreKind) {
    let (it, endpoint) = with_history(kind).await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false}"#).await;
    let question = ask(&mut Browser::of(&it, "acme", false).await, &endpoint, "attempts?outcome=failed").await.text;
    assert!(question.contains("Resend 1 event?"), "{question}");
}

async fn send_again_includes_the_events_from_before_the_archive(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "log_days": 1}"#).await;
    it.drop_event(&endpoint, "lost").await;
    it.after(2 * DAY).await.deliver_new(&endpoint, names("e", 0..70)).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    let question = ask(&mut browser, &endpoint, "attempts").await;
    assert!(question.text.contains("Resend 71 events?") && !question.text.contains("leaves out"), "{question:?}");
    assert!(ask(&mut browser, &endpoint, "attempts?until=2026-01-02").await.text.contains("Resend 1 event?"));
    let counted = it.post(&format!("{endpoint}/replay"), r#"{"dry_run": true}"#).await.body;
    assert_eq!((&counted["matched"], counted.get("note")), (&json!(71), None), "{counted}");
    let counted = it.post(&format!("{endpoint}/replay"), r#"{"dry_run": true, "archive": false}"#).await.body;
    assert_eq!([&counted["archive_matched"], &counted["older_matched"]], [70, 1], "{counted}");
    let of_archive = r#"{"dry_run": true, "archive": true, "filter": {"since": "2025-12-01"}}"#;
    let counted = it.post(&format!("{endpoint}/replay"), of_archive).await.body;
    assert_eq!([&counted["matched"], &counted["older_matched"]], [70, 1], "{counted}");
    location(&submit(&mut browser, &question, "question").await);
    assert_eq!(it.get(&format!("{endpoint}/replay")).await.body["matched"], 71);
}

async fn send_again_leaves_out_the_events_that_waited_at_the_count(kind: StoreKind) {
    for pause in [SECOND, std::time::Duration::ZERO] {
        let it = Archived::start(kind).await;
        let endpoint = it.endpoint().await;
        it.append(&endpoint, "delivered").await;
        it.deliver(&endpoint).await;
        it.pass(pause);
        it.append(&endpoint, "waiting").await;
        it.pass(SECOND);
        let mut browser = Browser::of(&it, "acme", false).await;
        let question = ask(&mut browser, &endpoint, "attempts").await;
        assert!(question.text.contains("Resend 1 event?"), "{question:?}");
        it.pass(SECOND);
        it.deliver(&endpoint).await;
        location(&submit(&mut browser, &question, "question").await);
        assert_eq!(it.get(&format!("{endpoint}/replay")).await.body["matched"], 1);
    }
}

async fn a_count_ends_before_the_deliveries_that_may_not_be_committed_yet(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for event in ["delivered", "dropped", "just-delivered", "in-flight"] {
        it.append(&endpoint, event).await;
    }
    it.deliver(&endpoint).await;
    it.pass(SECOND);
    it.attempt(&endpoint, super::FAILED, AfterFailure::Drop).await;
    it.deliver(&endpoint).await;
    let mut browser = Browser::of(&it, "acme", false).await;
    for list in ["attempts?outcome=delivered", "dropped"] {
        let question = ask(&mut browser, &endpoint, list).await.text;
        assert!(question.contains("Resend 1 event?"), "{list}: {question}");
    }
    it.deliver(&endpoint).await;
    let question = ask(&mut browser, &endpoint, "attempts").await.text;
    assert!(question.contains("Resend 4 events?"), "nothing is in flight: {question}");
}

async fn a_search_refuses_a_pattern_as_its_type(kind: StoreKind) {
    let it = Archived::start(kind).await;
    it.endpoint().await;
    let mut browser = Browser::of(&it, "acme", false).await;
    let page = browser.get("/console/workspaces/acme/events?query=1234&event_type=message.*").await.text;
    assert!(page.contains("The event type message.* does not exist."), "{page}");
}

async fn send_again_takes_the_events_that_were_dropped_in_a_period_and_arrived_before_it(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for event in names("e", 0..4) {
        it.append(&endpoint, &event).await;
        it.pass(SECOND / 100);
    }
    for _ in 0..4 {
        it.pass(HOUR);
        it.attempt(&endpoint, super::FAILED, AfterFailure::Drop).await;
    }
    let mut browser = Browser::of(&it, "acme", false).await;
    let question = ask(&mut browser, &endpoint, "attempts?outcome=failed&since=2026-01-01T01:30").await.text;
    assert!(question.contains("Resend 3 events?"), "{question}");
    let question = ask(&mut browser, &endpoint, "dropped?since=2026-01-01T01:30&until=2026-01-01T02:30").await;
    location(&submit(&mut browser, &question, "question").await);
    assert_eq!(it.get(&format!("{endpoint}/replay")).await.body["matched"], 1);
}

async fn a_replay_takes_the_archive_when_its_period_needs_it(kind: StoreKind) {
    let (mut it, endpoint) = with_history(kind).await;
    let path = format!("{endpoint}/replay");
    for (filter, matched) in [
        (json!({}), 73),
        (json!({"since": "2025-12-01"}), 73),
        (json!({"since": "2026-01-05"}), 2),
        (json!({"state": "dropped"}), 2),
    ] {
        let counted = it.post(&path, &json!({"dry_run": true, "filter": filter}).to_string()).await.body;
        assert_eq!((&counted["matched"], counted.get("note")), (&json!(matched), None), "{filter}");
    }
    let request = r#"{"filter": {"since": "2025-12-01"}}"#;
    it.set_away(true);
    it.restart().await;
    let refused = it.post(&path, request).await.problem();
    assert!(refused.starts_with("503 ") && refused.contains("`archive` to false"), "{refused}");
    assert_eq!(it.get(&path).await.status, 404, "no part of the events is sent in silence");
    it.set_away(false);
    let replay = it.post(&path, request).await.body;
    assert_eq!((&replay["matched"], &replay["archive"]), (&json!(73), &json!(true)), "{replay}");
}

async fn a_replay_without_archive_says_when_the_archive_reaches_further_back(kind: StoreKind) {
    let (mut it, endpoint) = with_history(kind).await;
    let path = format!("{endpoint}/replay");
    let of_first = r#"{"archive": false, "filter": {"contact_id": "of-e-0"}}"#;
    let replay = it.post(&path, of_first).await.body;
    assert_eq!((&replay["matched"], &replay["archive_matched"]), (&json!(0), &json!(1)), "{replay}");
    let filter = json!({"contact_id": "of-e-0", "since": replay["archive_since"]});
    for request in [
        json!({"dry_run": true, "archive": true, "filter": filter}),
        json!({"dry_run": true, "archive": false, "filter": {"contact_id": "of-new-0"}}),
    ] {
        let counted = it.post(&path, &request.to_string()).await.body;
        assert_eq!((&counted["matched"], counted.get("note")), (&json!(1), None), "{request}");
    }
    it.set_away(true);
    it.restart().await;
    let replay = it.post(&path, of_first).await.body;
    assert!(replay["note"].is_string() && replay.get("archive_matched").is_none(), "{replay}");
}

async fn lost_events_name_their_copies_and_a_gap_of_the_archive(kind: StoreKind) {
    let it = Archived::with_room_for_one(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("sent", 0..1)).await;
    it.post(&format!("{endpoint}/events/sent-0/resend"), "").await;
    for id in ["first", "second", "third"] {
        it.append(&endpoint, id).await;
    }
    let mut browser = Browser::of(&it, "acme", false).await;
    for has_gap in [false, true] {
        if has_gap {
            it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
        }
        let lost = it.get(&endpoint).await.body["lost"].take();
        assert_eq!(json!([lost["events"], lost["copies"], lost["archive_incomplete"]]), json!([3, 1, has_gap]));
        let page = browser.get(&endpoint.replace("/v1", "/console")).await.text;
        assert_eq!(page.contains("The history is incomplete"), has_gap, "{page}");
        assert!(page.contains("Resent copies among them: 1."), "{page}");
        assert!(page.contains("Lost</dt><dd class=\"bad\">3<") && !page.contains("id=\"dropped\""), "{page}");
    }
}
