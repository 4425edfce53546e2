//! Finding a person among namesakes, and erasing their data from one of their events.

use std::ops::Range;

use recadero_core::settings::policy::Limits;
use serde_json::{Value, json};

use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use crate::console::{Browser, link, location};
use crate::pages::events::{EVENTS as PAGE, rows};
use crate::service::{Service, StoreKind};

promises! {
    the_contact_comes_before_other_people_and_every_event_is_listed_once,
    the_api_finds_a_contact_by_its_own_fields_and_a_number_however_it_is_written,
    the_page_of_a_found_event_resends_it,
    an_erasure_starts_from_an_event_names_the_person_and_counts_the_archive,
    an_event_that_was_published_for_an_order_leads_to_that_order_and_says_so,
    the_receipt_and_the_audit_log_tell_an_erasure_from_one_that_found_nothing,
    an_erasure_counts_the_events_that_wait_in_the_archive,
    without_an_archive_the_store_names_the_person_to_those_who_may_read_payloads,
}

const CONTACTS: &str = "/v1/workspaces/acme/contacts";
const ERASE: &str = "/console/workspaces/acme/erase";

const TAN: &str = r#"{"contact":{"id":7,"firstName":"Ana","lastName":"Tan","phone":"+34600110001"}}"#;
const LIM: &str =
    r#"{"contact":{"id":8,"firstName":"Ana","lastName":"Lim","assignee":{"firstName":"Bo","lastName":"Tan"}}}"#;

async fn deliver(it: &Archived, endpoint: &str, prefix: &str, numbers: Range<u32>) {
    let (contact, body) = if prefix == "tan" { ("7", TAN) } else { ("8", LIM) };
    for event in names(prefix, numbers) {
        it.append_for(endpoint, 0, &event, Some(contact), body).await;
        it.deliver(endpoint).await;
    }
}

/// Three events of Ana Tan and one of Ana Lim, which only the archive has.
async fn with_two_anas(kind: StoreKind) -> (Archived, String) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    deliver(&it, &endpoint, "tan", 0..3).await;
    deliver(&it, &endpoint, "lim", 0..1).await;
    it.after(8 * DAY).await;
    (it, endpoint)
}

fn delivered(prefix: &str, numbers: Range<u32>) -> Vec<String> {
    names(prefix, numbers).iter().rev().map(|id| format!("{id} Delivered")).collect()
}

/// The fields of the audit log's erasures, oldest first.
async fn audited(service: &Service) -> Value {
    let entries = service.get("/v1/audit?workspace=acme&action=contact_erased").await.body;
    entries["data"].as_array().unwrap().iter().rev().map(|entry| entry["fields"].clone()).collect()
}

/// Presses the button of the question, and returns the receipt.
async fn confirm(browser: &mut Browser, path: &str) -> (String, String) {
    let question = browser.get(path).await;
    let value = |name: &str| {
        let rest = question.text.split(&format!("name=\"{name}\" value=\"")).nth(1).unwrap_or_default();
        rest.split('"').next().unwrap()
    };
    let fields = ["contact_id", "name", "confirmed"].map(|name| (name, value(name)));
    let receipt = browser.send_and_follow(&question, ERASE, &fields).await.text;
    (question.text, receipt)
}

async fn the_contact_comes_before_other_people_and_every_event_is_listed_once(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    deliver(&it, &endpoint, "tan", 0..27).await;
    deliver(it.after(DAY).await, &endpoint, "lim", 0..30).await;
    deliver(&it, &endpoint, "tan", 27..28).await;
    deliver(&it, &endpoint, "lim", 30..32).await;
    let mut browser = Browser::of(&it, "acme", true).await;
    let first = browser.get(&format!("{PAGE}?query=Ana+Tan")).await.text;
    assert_eq!(rows(&first), [delivered("tan", 27..28), delivered("lim", 8..32)].concat());
    let step = browser.get(&link(&first, "Look further back").unwrap()).await.text;
    assert_eq!(rows(&step), delivered("tan", 2..27));
    let last = browser.get(&link(&step, "Older events").unwrap()).await.text;
    assert_eq!(rows(&last), delivered("tan", 0..2));
    for page in [first, step, last] {
        let others = browser.get(&link(&page, "More events with these words").unwrap()).await.text;
        assert_eq!(rows(&others), delivered("lim", 0..8));
    }

    let quoted = browser.get(&format!("{PAGE}?query=%22Ana+Tan%22")).await.text;
    assert_eq!((rows(&quoted), link(&quoted, "Look further back")), (delivered("tan", 3..28), None));
    let agent = browser.get(&format!("{PAGE}?query=Bo")).await.text;
    let step = browser.get(&link(&agent, "Look further back").unwrap()).await.text;
    assert!(rows(&step).is_empty() && !step.contains("No event was found."), "{step}");
}

async fn the_api_finds_a_contact_by_its_own_fields_and_a_number_however_it_is_written(kind: StoreKind) {
    let (it, _) = with_two_anas(kind).await;
    for (query, expected) in [
        ("contact_contains=ana+tan", "tan-2 tan-1 tan-0"),
        ("contact_contains=600.11.00.01", "tan-2 tan-1 tan-0"),
        ("contains=600+11+00+01", "tan-2 tan-1 tan-0"),
        ("contact_contains=Bo", ""),
        ("contact_contains=Ana&contains=Bo", "lim-0"),
    ] {
        assert_eq!(ids(&it.all(&format!("{EVENTS}?{query}")).await).join(" "), expected, "{query}");
    }
    let token = it.post("/v1/staff-tokens", r#"{"name":"Support"}"#).await.body;
    let path = format!("{EVENTS}?contact_contains=Ana");
    assert_eq!(it.send_as(token["token"].as_str().unwrap(), "GET", &path, "").await.status, 403);
}

async fn the_page_of_a_found_event_resends_it(kind: StoreKind) {
    let (it, endpoint) = with_two_anas(kind).await;
    let path = format!("{PAGE}/tan-1");
    let resend = format!("{}/events/tan-1/resend", endpoint.replace("/v1", "/console"));
    let read_only = Browser::of(&it, "acme", true).await.get(&path).await.text;
    assert!(!read_only.contains(&resend) && !read_only.contains(ERASE), "{read_only}");
    let mut owner = Browser::of(&it, "acme", false).await;
    let page = owner.get(&path).await;
    assert!(page.text.contains(&resend), "{page:?}");
    location(&owner.send(&page, &resend, &[]).await);
    assert!(!owner.get(&path).await.text.contains(&resend), "a copy waits");
    assert_eq!(it.deliver_all(&endpoint).await, [("tan-1".to_owned(), Some(2))]);
}

async fn an_erasure_starts_from_an_event_names_the_person_and_counts_the_archive(kind: StoreKind) {
    let (it, endpoint) = with_two_anas(kind).await;
    let mut owner = Browser::of(&it, "acme", false).await;
    let start = format!("{ERASE}?event=tan-1");
    for page in [format!("{PAGE}/tan-1"), format!("{}/events/tan-1", endpoint.replace("/v1", "/console"))] {
        assert!(owner.get(&page).await.text.contains(&format!("href=\"{start}\"")), "{page}");
    }
    let by_id = owner.get(ERASE).await;
    let by_id = owner.send_and_follow(&by_id, ERASE, &[("contact_id", "7")]).await.text;
    let (question, receipt) = confirm(&mut owner, &start).await;
    for question in [by_id, question] {
        assert!(question.contains("Erase the data of Ana Tan?") && question.contains("+34600110001"), "{question}");
    }
    for text in ["data was erased", "<bdi>Ana Tan</bdi>", "<dt>Events in the history</dt><dd>3</dd>"] {
        assert!(receipt.contains(text), "{text}: {receipt}");
    }
    assert_eq!(ids(&it.all(EVENTS).await), ["lim-0"]);
    assert_eq!(audited(&it).await, json!([[]]));
    let recorded = format!("{:?}", (it.all("/v1/audit?workspace=acme").await, it.seen.all(), it.seen.requests()));
    assert!(!recorded.contains("Ana") && !recorded.contains("600110001"), "{recorded}");
    let again = owner.get(&start).await;
    assert!(owner.get(location(&again)).await.text.contains("has expired or was erased"));
}

async fn an_event_that_was_published_for_an_order_leads_to_that_order_and_says_so(kind: StoreKind) {
    let (it, endpoint) = with_two_anas(kind).await;
    it.append_for(&endpoint, 0, "paid", Some("order-1"), TAN).await;
    let contact = it.get(&format!("{EVENTS}/paid/contact")).await.body;
    assert_eq!(json!([contact["person"], contact["has_other_id"]]), json!([null, true]));
    let question = Browser::of(&it, "acme", false).await.get(&format!("{ERASE}?event=paid")).await.text;
    assert!(question.contains("the contact of event paid?") && question.contains("under another ID"), "{question}");
    it.append_for(&endpoint, 0, "nameless", Some("order-2"), "{}").await;
    let question = Browser::of(&it, "acme", false).await.get(&format!("{ERASE}?event=nameless")).await.text;
    assert!(question.contains("We cannot show whom these events are about"), "{question}");
    it.delete(&format!("{CONTACTS}/order-2/data")).await;
    let data = format!("{CONTACTS}/{}/data", contact["reference"].as_str().unwrap());
    for matched in [true, false] {
        assert_eq!(it.delete(&data).await.body["matched"], matched);
    }
    assert_eq!(ids(&it.all(EVENTS).await), ["lim-0", "tan-2", "tan-1", "tan-0"]);
    assert_eq!(it.get(&format!("{EVENTS}/paid/contact")).await.status, 404);
}

async fn the_receipt_and_the_audit_log_tell_an_erasure_from_one_that_found_nothing(kind: StoreKind) {
    let (mut it, _) = with_two_anas(kind).await;
    let erase = async |it: &Archived, contact: &str| {
        let receipt = it.delete(&format!("{CONTACTS}/{contact}/data")).await.body;
        json!([
            receipt["matched"],
            receipt["archived_events"],
            receipt["archive_uncounted"],
            receipt["note"].is_string()
        ])
    };
    assert_eq!(it.get(&format!("{CONTACTS}/Ana%20Tan")).await.body["has_events"], false);
    assert_eq!(erase(&it, "Ana%20Tan").await, json!([false, 0, null, true]));
    assert_eq!(erase(&it, "7").await, json!([true, 3, null, false]));
    it.after(HOUR).await;
    it.restart().await;
    it.set_away(true);
    assert_eq!(it.get(&format!("{CONTACTS}/8")).await.body["has_events"], Value::Null);
    assert_eq!(erase(&it, "8").await, json!([null, 0, true, true]));
    it.set_away(false);
    assert_eq!(ids(&it.after(HOUR).await.all(EVENTS).await), [""; 0], "what was not counted is erased too");

    assert_eq!(audited(&it).await, json!([["nothing_matched"], [], ["not_counted"]]));
    let log = Browser::of(&it, "acme", true).await.get("/console/workspaces/acme/audit").await.text;
    for text in ["Erasure found no data<", "Contact data erased<", "Erasure found no data, but could not check"] {
        assert_eq!(log.matches(&format!("<th scope=\"row\">{text}")).count(), 1, "{text}: {log}");
    }
}

async fn an_erasure_counts_the_events_that_wait_in_the_archive(kind: StoreKind) {
    let it = Archived::with_limits(kind, Limits { backlog_events: 10, ..Limits::default() }).await;
    let endpoint = it.endpoint().await;
    for part in [0..20, 20..40] {
        it.after(SECOND).await;
        for number in part {
            let contact = if number % 2 == 0 { "7" } else { "8" };
            it.append_for(&endpoint, 0, &format!("e-{number}"), Some(contact), "{}").await;
        }
    }
    assert_eq!(it.get(&endpoint).await.body["backlog"]["archived"], 29);
    let receipt = it.delete(&format!("{CONTACTS}/7/data")).await.body;
    assert_eq!(json!([receipt["waiting_events"], receipt["archived_events"]]), json!([20, 20]));
}

async fn without_an_archive_the_store_names_the_person_to_those_who_may_read_payloads(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.append_for(&service.endpoint().await, 0, "e", Some("7"), TAN).await;
    let token = service.post("/v1/workspaces/acme/tokens", r#"{"scopes":["endpoints:write"]}"#).await.body;
    let mut without_payloads = Browser::new(&service);
    without_payloads.post("/console/sign-in", &[("token", token["token"].as_str().unwrap())]).await;
    let form = without_payloads.get(&format!("{ERASE}?event=e")).await;
    let question = without_payloads.send_and_follow(&form, ERASE, &[("contact_id", "7")]).await.text;
    assert!(question.contains("Erase the data of contact 7?") && !(form.text + &question).contains("Ana"));

    let person = json!({"name": "Ana Tan", "email": null, "phone": "+34600110001", "id": "7"});
    for path in [format!("{CONTACTS}/7"), format!("{EVENTS}/e/contact")] {
        assert_eq!(service.get(&path).await.body["person"], person, "{path}");
    }
    let reads = service.get("/v1/audit?workspace=acme&action=payload_read").await.body;
    assert_eq!(reads["data"].as_array().unwrap().len(), 2);
    let (_, receipt) = confirm(&mut Browser::of(&service, "acme", false).await, &format!("{ERASE}?event=e")).await;
    assert!(receipt.contains("<dt>Queued events</dt><dd>1</dd>") && !receipt.contains("in the history"), "{receipt}");
}
