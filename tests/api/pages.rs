//! The console's pages for customers, used without JavaScript.

mod catalogue;
mod errors;
mod event_list;
pub mod events;
mod general_wording;
pub mod lists;
mod notices;
pub mod outage;
mod outdated;
mod platform;
mod repair;
mod results;
mod setup;
mod state;
mod support;
mod tabs;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use std::time::Duration;

use crate::console::{Browser, link, location, without_links};
use crate::service::{Service, StoreKind};

promises!(
    a_new_webhook_shows_its_secret_once,
    the_webhook_form_explains_errors_and_keeps_its_values,
    an_edit_of_an_outdated_version_is_refused,
    plans_without_webhooks_are_explained,
    the_webhook_page_shows_the_next_retry_and_the_quota,
    a_test_event_can_be_sent_edited_and_sent_again,
    a_repeated_form_rotates_the_secret_once,
    a_rotation_shows_its_end_and_can_be_finished_early,
    deleting_a_webhook_says_what_is_lost,
    untrusted_text_is_escaped_and_truncated,
    attempts_are_filtered_and_paged,
    attempts_are_grouped_by_event,
    dropped_events_are_resent_one_by_one_or_by_time_span,
    dropped_events_are_counted_and_filtered,
    pages_are_available_in_spanish,
);

const WEBHOOKS: &str = "/console/workspaces/acme";

async fn a_new_webhook_shows_its_secret_once(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(WEBHOOKS).await;
    assert!(
        page.text.contains("Webhooks tell your own systems") && page.text.contains(">Connect</a>"),
        "{}",
        page.text
    );
    let form = browser.get(&format!("{WEBHOOKS}/endpoints/new")).await;
    assert!(form.text.contains("Contact Tag Updated"), "{}", form.text);
    assert!(form.text.contains("Common uses: score contacts, update mailing lists, start campaigns"), "{}", form.text);
    assert!(form.text.contains("{\n  &#34;contact&#34;: {"), "there is a sample of each event: {}", form.text);

    let key = between(&form.text, "name=\"key\" value=\"", "\"").to_owned();
    let fields = [
        ("key", key.as_str()),
        ("url", " https://r.example/hook "),
        ("events", "contact.created"),
        ("events", "order.placed"),
        ("description", "CRM"),
        ("lanes", "4"),
    ];
    let added = browser.send(&form, &format!("{WEBHOOKS}/endpoints/new"), &fields).await;
    let created = location(&added).to_owned();
    let console_path = created.strip_suffix("/created").unwrap().to_owned();
    let mut colleague = Browser::of(&service, "acme", false).await;
    assert_eq!(
        location(&colleague.get(&created).await),
        console_path,
        "only the session that created it sees the secret"
    );
    assert_eq!(Browser::of(&service, "acme", true).await.get(&created).await.status, 403);
    let added = browser.get(&created).await;
    assert_eq!(location(&browser.get(&created).await), console_path, "the secret is shown once");
    let secret = between(&added.text, "<code id=\"secret\">", "<").to_owned();
    assert!(secret.starts_with("whsec_"), "{secret}");
    for language in ["JavaScript (Node)", "Python", "PHP", "Go"] {
        assert!(added.text.contains(language), "{language}");
    }

    let all = service.get(crate::ENDPOINTS).await.body;
    let endpoint = &all["data"][0];
    assert_eq!(endpoint["url"], "https://r.example/hook");
    assert_eq!(endpoint["events"], serde_json::json!(["contact.created", "order.placed"]));
    assert_eq!((&endpoint["description"], &endpoint["lanes"]), (&"CRM".into(), &4.into()));
    assert_eq!(console_path, format!("{WEBHOOKS}/endpoints/{}", endpoint["id"].as_str().unwrap()));
    for path in [WEBHOOKS, &console_path, &format!("{console_path}/edit")] {
        let page = browser.get(path).await;
        assert!(page.text.contains("https://r.example/hook") && !page.text.contains(&secret), "{path}");
    }

    let again = browser.send(&form, &format!("{WEBHOOKS}/endpoints/new"), &fields).await;
    assert_eq!(location(&again), created, "the same form was sent twice");
    assert_eq!(
        service.get(crate::ENDPOINTS).await.body["data"].as_array().unwrap().len(),
        1,
        "it creates one endpoint"
    );
    let other = [("key", key.as_str()), ("url", "https://other.example/"), ("events", "*")];
    let changed = browser.send(&form, &format!("{WEBHOOKS}/endpoints/new"), &other).await;
    assert!(changed.status == 409 && changed.text.contains("This form has already added a webhook."), "{changed:?}");
    assert!(!changed.text.contains(&key), "the new form has a new key");
}

async fn the_webhook_form_explains_errors_and_keeps_its_values(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    let (url, complete) = ("https://r.example/", "Enter a complete URL, for example https://example.com/webhooks.");
    for (url, events, lanes, field, error) in [
        ("http://r.example/", "*", "1", "url", "The URL must start with https://."),
        ("https://10.0.0.1/", "*", "1", "url", "Events can only be sent to public addresses."),
        ("", "*", "1", "url", complete),
        ("r.example/hook", "*", "1", "url", "The URL must start with https://."),
        ("https://", "*", "1", "url", complete),
        ("https://r exa.mple/", "*", "1", "url", "The host name must not contain spaces."),
        ("https://r.example:0/", "*", "1", "url", "Port 0 is not allowed. Allowed ports: 1 to 65535."),
        (url, "no.such", "1", "events", "The event type no.such does not exist."),
        (url, "", "1", "events", "Select at least one event."),
        (url, "*", "65", "lanes", "Enter a number from 1 to 64."),
        (url, "*", "many", "lanes", "Enter a number from 1 to 64."),
    ] {
        let mut fields = vec![("url", url), ("lanes", lanes), ("description", "<b>\"mine\"</b>")];
        fields.extend((!events.is_empty()).then_some(("events", events)));
        let refused = browser.send(&form, &new, &fields).await;
        assert_eq!(refused.status, 422, "{refused:?}");
        assert!(refused.text.contains(error), "{error}: {}", refused.text);
        let input = between(&refused.text, &format!("id=\"{field}"), "</");
        assert!(field == "events" || input.contains("aria-invalid"), "{input}");
        assert!(refused.text.contains("&#60;b&#62;&#34;mine&#34;&#60;/b&#62;"), "{}", refused.text);

        let checked = browser.send(&form, &format!("{WEBHOOKS}/endpoints/check"), &[("url", url)]).await;
        assert_eq!(checked.text.contains(error), field == "url" && !url.is_empty(), "{checked:?}");
    }
    assert_eq!(service.get(crate::ENDPOINTS).await.body["data"], serde_json::json!([]));
}

async fn an_edit_of_an_outdated_version_is_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let edit = format!("{console_path}/edit");
    let form = browser.get(&edit).await;
    let version = between(&form.text, "name=\"key\" value=\"", "\"").to_owned();
    let fields = |url| [("key", version.as_str()), ("url", url), ("events", "message.sent"), ("lanes", "1")];
    let saved = browser.send(&form, &edit, &fields("https://new.example/")).await;
    assert_eq!(location(&saved), format!("{console_path}/settings"));
    assert!(browser.get(&console_path).await.text.contains("Webhook saved."));
    let shown = service.get(&endpoint).await.body;
    assert_eq!((&shown["url"], &shown["events"][0]), (&"https://new.example/".into(), &"message.sent".into()));

    let stale = browser.send(&form, &edit, &fields("https://stale.example/")).await;
    assert!(stale.status == 412 && stale.text.contains("someone else changed this webhook"), "{stale:?}");
    assert_eq!(service.get(&endpoint).await.body["url"], "https://new.example/");
}

async fn plans_without_webhooks_are_explained(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.put("/v1/workspaces/acme", r#"{"plan": "starter"}"#).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(WEBHOOKS).await;
    for words in ["This plan does not include webhooks", "the starter plan", "advanced, enterprise", "Paused"] {
        assert!(page.text.contains(words), "{words}: {}", page.text);
    }
    assert!(!page.text.contains("Add Webhook") && !page.text.contains("Connect"), "{}", page.text);
    assert_eq!(browser.get(&format!("{WEBHOOKS}/endpoints/new")).await.status, 403);
    let shown = browser.get(&endpoint.replace("/v1", "/console")).await;
    assert!(shown.text.contains("your plan does not include webhooks"), "{}", shown.text);
}

async fn the_webhook_page_shows_the_next_retry_and_the_quota(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let empty = browser.get(&console_path).await;
    assert!(empty.text.contains("Waiting</a></dt><dd>0</dd>") && empty.text.contains("No attempts"), "{}", empty.text);
    for event in ["first", "second", "third"] {
        service.append(&endpoint, event).await;
    }
    service
        .attempt(&endpoint, Outcome::Failed(FailureReason::Status), AfterFailure::RetryAfter(Duration::from_secs(30)))
        .await;
    let page = browser.get(&console_path).await;
    for words in [
        "Waiting</dt><dd>3</dd>",
        "Event first · Attempt 2 at <time datetime=\"2026-01-01T00:00:30.000Z\">",
        " · 2 later events waiting",
        "1 of 30 failures allowed per 30 min",
        "This webhook: <b>1</b>",
        "Oldest failure expires at <time datetime=\"2026-01-01T00:30:00.000Z\">",
        "HTTP 500",
        "An event failed and will be retried",
        "0% of 1 attempt delivered",
    ] {
        assert!(without_links(&page.text).contains(words), "{words}: {}", page.text);
    }
    let live = browser.get(&format!("{console_path}/live?state=retrying")).await;
    assert!(live.text.starts_with("<div id=\"live\"") && !live.text.contains("hx-swap-oob"), "{live:?}");
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let live = browser.get(&format!("{console_path}/live?state=retrying")).await;
    assert!(
        live.text.contains("<div id=\"head\" hx-swap-oob=\"true\">"),
        "the page header changes with the state: {live:?}"
    );
    assert!(live.text.contains("Status changed: Disabled manually</div>"), "{live:?}");
    assert!(live.text.contains("<p>Done by: Administrator</p>"), "{live:?}");
}

async fn a_test_event_can_be_sent_edited_and_sent_again(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&console_path).await;
    let sent =
        browser.send_and_follow(&page, &format!("{console_path}/test"), &[("event_type", "comment.created")]).await;
    assert!(sent.text.contains("Test event delivered in 12 ms.") && sent.text.contains("thanks"), "{sent:?}");
    let id = between(&sent.text, "name=\"event_id\" value=\"", "\"").to_owned();
    let edited = format!("{{\n\"event_id\": \"{id}\", \"text\": 1.0}}");
    let fields = [("event_type", "comment.created"), ("event_id", &id), ("body", &edited)];
    let again = browser.send(&page, &format!("{console_path}/test"), &fields).await;
    let new_id = between(&again.text, "name=\"event_id\" value=\"", "\"").to_owned();
    let body = service.receivers.requests.lock().unwrap().last().unwrap().body.clone();
    assert_eq!(String::from_utf8(body.to_vec()).unwrap(), edited.replace(&id, &new_id), "the event has a new id");
    assert_ne!(id, new_id);
    let invalid =
        browser.send(&page, &format!("{console_path}/test"), &[("event_type", "message.sent"), ("body", "[1]")]).await;
    assert!(
        invalid.text.contains("it must be a JSON object") && invalid.text.contains("[1]</textarea>"),
        "{invalid:?}"
    );
}

async fn a_repeated_form_rotates_the_secret_once(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&console_path).await;
    let confirmation = browser.get(&format!("{console_path}/rotate-secret")).await;
    assert!(
        confirmation
            .text
            .contains("X-Webhook-Signature: until the switch, requests are signed with the previous secret"),
        "{confirmation:?}"
    );
    let newest = between(&confirmation.text, "name=\"newest\" value=\"", "\"").to_owned();
    let fields = [("newest", newest.as_str()), ("overlap_hours", "72")];
    let rotated = browser.send_and_follow(&page, &format!("{console_path}/rotate-secret"), &fields).await;
    assert!(rotated.status == 200 && rotated.text.contains("whsec_"), "{rotated:?}");
    let again = browser.send_and_follow(&page, &format!("{console_path}/rotate-secret"), &fields).await;
    assert!(
        again.text.contains("it was not rotated again") && again.text.contains("both secrets until"),
        "a repeated form does not rotate the secret again: {again:?}"
    );
    assert!(!again.text.contains(between(&rotated.text, "id=\"secret\">", "<")), "{again:?}");
}

async fn a_rotation_shows_its_end_and_can_be_finished_early(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let confirmation = browser.get(&format!("{console_path}/rotate-secret")).await;
    let newest = between(&confirmation.text, "name=\"newest\" value=\"", "\"").to_owned();
    let fields = [("newest", newest.as_str()), ("overlap_hours", "72")];
    let rotated = browser.send_and_follow(&confirmation, &format!("{console_path}/rotate-secret"), &fields).await;

    let until = "<time datetime=\"2026-01-04T00:00:00.000Z\">2026-01-04 00:00:00 UTC</time></dd>";
    let signing = format!("{console_path}/signatures");
    let shown = browser.get(&signing).await;
    for page in [&rotated, &shown] {
        assert!(page.text.contains(&format!("previous secret until {until}")), "{}", page.text);
        assert!(page.text.contains(&format!("both secrets until {until}")), "{}", page.text);
        assert!(page.text.contains("<button>Finish rotation</button>"), "{}", page.text);
    }
    let reader = Browser::of(&service, "acme", true).await.get(&signing).await.text;
    assert!(reader.contains("both secrets until") && !reader.contains("Finish rotation"), "{reader}");
    let finish = format!("{console_path}/rotate-secret/finish");
    let stale = browser.send_and_follow(&shown, &finish, &[("newest", &newest)]).await.text;
    assert!(stale.contains("was not finished") && stale.contains("Finish rotation"), "rotated since: {stale}");
    service.patch(&endpoint, r#"{"description": "This change does not concern the rotation"}"#).await;
    let newest = between(&shown.text, "name=\"newest\" value=\"", "\"").to_owned();
    for message in ["Rotation finished. Only the new secret signs.", "The rotation has already ended."] {
        assert_eq!(location(&browser.send(&shown, &finish, &[("newest", &newest)]).await), signing);
        let response = browser.get(&signing).await.text;
        assert!(response.contains(message), "{response}");
        assert!(!response.contains("Finish rotation"), "{response}");
    }
}

async fn deleting_a_webhook_says_what_is_lost(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    service.append(&endpoint, "1").await;
    let confirmation = browser.get(&format!("{console_path}/delete")).await;
    for words in ["Delete r.example?", "1 queued event, its log", "This cannot be undone."] {
        assert!(confirmation.text.contains(words), "{words}: {}", confirmation.text);
    }
    assert_eq!(location(&browser.send(&confirmation, &format!("{console_path}/delete"), &[]).await), WEBHOOKS);
    assert!(browser.get(WEBHOOKS).await.text.contains("Webhook deleted. 1 event dropped."));
    assert_eq!(browser.get(&console_path).await.status, 404);
}

async fn untrusted_text_is_escaped_and_truncated(kind: StoreKind) {
    const BODY_MAX: usize = 256 << 10;
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let script = "<script>alert(1)</script>";
    service.patch(&endpoint, &serde_json::json!({"description": script}).to_string()).await;
    let untrusted = serde_json::json!({"text": format!("{script}\u{202e}👩‍💻"), "n": 1.0}).to_string();
    let long = "<".repeat(BODY_MAX - 8);
    let bodies = [
        ("1/%3F#<b>", untrusted),
        ("deep", "[".repeat(100) + &"]".repeat(100)),
        ("long", format!("{{\"a\":\"{long}\"}}")),
    ];
    for (event, body) in &bodies {
        service.append_body(&endpoint, event, body).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    let page = browser.get(&console_path).await;
    for (event, body) in &bodies {
        let encoded: String = event
            .bytes()
            .map(|b| if b.is_ascii_alphanumeric() { char::from(b).to_string() } else { format!("%{b:02X}") })
            .collect();
        let encoded = recadero_api::request::segment::protect(event).unwrap_or(encoded);
        let path = format!("{console_path}/events/{encoded}");
        assert!(page.text.contains(&path), "{path}: {}", page.text);
        let shown = browser.get(&path).await;
        assert_eq!(shown.status, 200, "{shown:?}");
        assert!(shown.text.len() < 200_000, "{event}: {}", shown.text.len());
        assert!(!shown.text.contains("<script>") && !shown.text.contains('\u{202e}'), "{event}");
        assert!(shown.text.contains("X-Webhook-Attempt: 1") || shown.text.contains("x-webhook-attempt: 1"), "{event}");
        let file = browser.get(&format!("{path}/body")).await;
        assert_eq!(&file.text, body, "byte for byte");
        assert!(file.head.contains("attachment"), "{}", file.head);
        let resent = browser.send(&shown, &format!("{path}/resend"), &[]).await;
        assert_eq!(location(&resent), console_path);
    }
    let text = browser.get(&format!("{console_path}/events/1%2F%253F%23%3Cb%3E")).await.text;
    assert!(text.contains("&#60;script&#62;alert(1)&#60;/script&#62;\\u202e👩‍💻"), "{text}");
    assert!(browser.get(&format!("{console_path}/events/long")).await.text.contains("The full body has 262144 bytes."));
    assert_eq!(service.get(&endpoint).await.body["backlog"]["events"], 3);
    assert!(!browser.get(WEBHOOKS).await.text.contains("<script>alert"));
    assert_eq!(browser.get(&format!("{console_path}/events/none")).await.status, 404);
}

async fn attempts_are_filtered_and_paged(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    for number in 0..30 {
        service.append(&endpoint, &format!("e{number:02}")).await;
        let failed = number == 7;
        let outcome = if failed { Outcome::Failed(FailureReason::Timeout) } else { Outcome::Delivered };
        service.attempt(&endpoint, outcome, AfterFailure::Drop).await;
    }
    let log = format!("{console_path}/attempts");
    let page = browser.get(&log).await.text;
    assert!(
        page.contains(">e29<") && !page.contains(">e04<") && !page.contains("every 2s"),
        "it is not updated automatically: {page}"
    );
    let older = link(&page, "Next").expect("a next page");
    let older_page = browser.get(&older).await.text;
    assert!(older_page.contains(">e04<") && !older_page.contains(">e05<"), "{older}: {older_page}");
    let live = browser.get(&format!("{log}?live=1")).await.text;
    assert!(live.contains("hx-trigger=\"every 2s\"") && live.contains("Stop live updates"), "{live}");
    let page_failed = browser.get(&format!("{log}?outcome=failed")).await.text;
    assert!(page_failed.contains(">e07<") && !page_failed.contains(">e08<"), "{page_failed}");
    assert!(page_failed.contains("Timed out after 5 s<"), "{page_failed}");
    let none = browser.get(&format!("{log}?event_id=e11&event_type=contact.created")).await.text;
    assert!(none.contains("No attempts match these filters"), "{none}");
    assert!(browser.get(&format!("{log}?event_id=e11")).await.text.contains(">e11<"));
    service.append(&endpoint, "waiting").await;
    let waiting = browser.get(&format!("{log}?event_id=waiting")).await.text;
    assert!(waiting.contains(&format!("href=\"{console_path}/events/waiting\"")), "{waiting}");
    assert_eq!(browser.get(&format!("{log}?cursor=x")).await.status, 422);

    let count = between(&page, "<div id=\"new\"", "hx-trigger").split('"').find(|it| it.contains("after=")).unwrap();
    assert_eq!(browser.get(count).await.text, "", "there are no new attempts");
    service.append(&endpoint, "e30").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    assert!(browser.get(count).await.text.contains(">1 new attempt</a>"));
}

async fn attempts_are_grouped_by_event(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let log = format!("{}/attempts", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", true).await;
    let failed = Outcome::Failed(FailureReason::Timeout);
    for number in 0..30 {
        service.append(&endpoint, &format!("e{number:02}")).await;
        if number == 3 {
            service.attempt(&endpoint, failed, AfterFailure::RetryAfter(Duration::from_secs(30))).await;
            service.pass(Duration::from_secs(30));
        }
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    let ids = |page: &str| -> Vec<String> {
        page.split("<code>e").skip(1).map(|it| format!("e{}", it.split('<').next().unwrap())).collect()
    };
    let page = browser.get(&log).await.text;
    let older = link(&page, "Next").expect("a next page");
    // A resent event moves to the top of the log, but the pages that were opened before stay complete.
    browser = Browser::of(&service, "acme", false).await;
    assert_eq!(service.post(&format!("{endpoint}/events/e03/resend"), "").await.status, 200);
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let older = browser.get(&older).await.text;
    let all: Vec<_> = ids(&page).into_iter().chain(ids(&older)).collect();
    let expected: Vec<_> = (0..30).rev().map(|number| format!("e{number:02}")).collect();
    assert_eq!(all, expected);
    assert!(older.contains("<summary>1 earlier attempt</summary>") && !page.contains("<summary>1 earlier"), "{older}");

    let failed = browser.get(&format!("{log}?outcome=failed")).await.text;
    assert_eq!(ids(&failed), ["e03"]);
    let event = between(&failed, "<tbody>", "</tbody>");
    assert!(event.contains("open><summary>2 earlier") && event.contains("Timed out after 5 s"), "{event}");
    assert!(!browser.get(&format!("{log}?outcome=failed&live=1")).await.text.contains("open><summary>2 earlier"));
}

async fn dropped_events_are_resent_one_by_one_or_by_time_span(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let dropped = format!("{console_path}/dropped");
    assert!(browser.get(&dropped).await.text.contains("No dropped events"));
    for event in ["1", "2", "3"] {
        service.drop_event(&endpoint, event).await;
        service.pass(Duration::from_secs(60));
    }
    let page = browser.get(&dropped).await;
    assert!(page.text.contains("All attempts failed"), "{}", page.text);
    assert_eq!(location(&browser.send(&page, &format!("{dropped}/1/resend"), &[]).await), console_path);
    assert!(browser.get(&console_path).await.text.contains("Resending 1 event."));
    browser.send(&page, &format!("{dropped}/1/resend"), &[]).await;
    assert!(browser.get(&dropped).await.text.contains("The event is no longer in the list."));

    let replay = format!("{console_path}/replay");
    for wrong in ["yesterday", "2026-13-01T00:00"] {
        let refused = browser.send_and_follow(&page, &replay, &[("since", wrong)]).await;
        assert!(
            refused.status == 422 && refused.text.contains("Enter a date and time, for example 2026-01-31T08:00:00."),
            "{wrong}: {refused:?}"
        );
    }
    let none = browser.send_and_follow(&page, &replay, &[("state", "dropped"), ("since", "2026-01-01T00:04")]).await;
    assert!(none.status == 422 && none.text.contains("No stored events match."), "{none:?}");
    // The browser's time zone is UTC+1.
    let filter =
        [("state", "dropped"), ("since", "2026-01-01T01:01"), ("until", "2026-01-01T01:01:59"), ("offset", "-60")];
    let confirmation = browser.send_and_follow(&page, &replay, &filter).await;
    assert!(confirmation.status == 200 && confirmation.text.contains("Resend 1 event?"), "{confirmation:?}");
    assert!(confirmation.text.contains("after newer events"), "{confirmation:?}");
    let key = confirmation.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let confirmed: Vec<_> = filter.into_iter().chain([("key", key), ("confirmed", "1")]).collect();
    for _ in 0..2 {
        assert_eq!(
            location(&browser.send(&page, &replay, &confirmed).await),
            console_path,
            "a repeated form does not start it again"
        );
        let page = browser.get(&console_path).await.text;
        assert!(
            page.contains("Started to resend 1 event.") && page.contains("Resending events: 0 of 1 delivered"),
            "{page}"
        );
    }
    assert_eq!(location(&browser.send(&page, &format!("{replay}/cancel"), &[]).await), console_path);
    let page = browser.get(&console_path).await.text;
    assert!(page.contains("Resend stopped: 0 of 1 delivered"), "{page}");
}

async fn dropped_events_are_counted_and_filtered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for (event, contact) in [("one", "7"), ("two", "8"), ("three", "8")] {
        service.append_for(&endpoint, 0, event, Some(contact), "{}").await;
        service.attempt(&endpoint, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
        service.pass(Duration::from_secs(60));
    }
    service.append(&endpoint, "four").await;
    service.post(&format!("{endpoint}/disable"), "{}").await;
    let enabled = service.post(&format!("{endpoint}/enable"), r#"{"backlog":"discard"}"#).await;
    assert_eq!(enabled.status, 200, "{enabled:?}");
    let mut browser = Browser::of(&service, "acme", true).await;
    let dropped = format!("{}/dropped", endpoint.replace("/v1", "/console"));
    for (query, expected) in [
        ("", &["one", "two", "three", "four"][..]),
        ("reason=discarded", &["four"]),
        ("reason=unknown", &["one", "two", "three", "four"]),
        ("reason=retries&contact_id=8", &["two", "three"]),
        ("event_id=two", &["two"]),
        ("event_type=message.sent&event_id=", &["one", "two", "three", "four"]),
        ("since=2026-01-01T00:01:00Z&until=2026-01-01T00:02:00Z", &["two"]),
        // The browser's time zone is UTC+1.
        ("since=2026-01-01T01:02&offset=-60", &["three", "four"]),
        ("event_type=order.placed", &[]),
    ] {
        let page = browser.get(&format!("{dropped}?{query}")).await.text;
        let shown =
            ["one", "two", "three", "four"].into_iter().filter(|id| page.contains(&format!("<code>{id}</code>")));
        assert_eq!(shown.collect::<Vec<_>>(), expected, "{query}: {page}");
        let count = match expected.len() {
            0 => "No dropped events match these filters.".to_owned(),
            1 => "<p class=\"count\">1 event</p>".to_owned(),
            count => format!("<p class=\"count\">{count} events</p>"),
        };
        assert!(page.contains(&count), "{query}: {page}");
    }
    let page = browser.get(&format!("{dropped}?reason=retries&since=2026-01-01T00:01:00Z")).await.text;
    for field in [
        r#"<option value="retries" selected>"#,
        r#"name="since" type="datetime-local" step="1" value="2026-01-01T00:01:00""#,
    ] {
        assert!(page.contains(field), "{field}: {page}");
    }
}

async fn pages_are_available_in_spanish(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "1").await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    browser.headers = "Accept-Language: es\r\n".to_owned();
    for (path, words) in [
        (WEBHOOKS.to_owned(), vec!["Añadir webhook", "Acción", "Deshabilitar", "Editar", "Probar", "Eliminar"]),
        (
            format!("{WEBHOOKS}/endpoints/new"),
            vec!["Asignación de contacto actualizada", "avisar a la persona asignada"],
        ),
        (console_path.clone(), vec!["Cuota de errores", "HTTP 500", "Rotar secreto"]),
        (format!("{console_path}/events/1"), vec!["Nuevo mensaje saliente", "Reenviar", "Solicitud"]),
        (format!("{console_path}/dropped"), vec!["Reenviar 1 evento", "Intentos agotados"]),
        (format!("{console_path}/test"), vec!["Enviar evento de prueba", "Nuevo contacto"]),
        (format!("{console_path}/signatures"), vec!["Secreto de firma", "Comprobar una firma"]),
        (format!("{console_path}/activity"), vec!["Actividad · r.example", "Webhook creado"]),
    ] {
        let page = browser.get(&path).await;
        assert_eq!(page.status, 200, "{page:?}");
        for words in words {
            assert!(page.text.contains(words), "{path}: {words}: {}", page.text);
        }
    }
    service.post(&format!("{endpoint}/disable"), "{}").await;
    assert!(browser.get(WEBHOOKS).await.text.contains(">Habilitar<"));
    service.delete(&endpoint).await;
    assert!(browser.get(WEBHOOKS).await.text.contains(">Conectar</a>"));
}

fn between<'a>(text: &'a str, from: &str, to: &str) -> &'a str {
    let (_, rest) = text.split_once(from).unwrap_or_else(|| panic!("no {from}: {text}"));
    rest.split(to).next().unwrap()
}
