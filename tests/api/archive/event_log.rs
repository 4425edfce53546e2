//! The log of a workspace's events.

use std::time::Duration;

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::ContactHash;
use serde_json::{Value, json};

use super::FAILED;
use super::fixture::{Archived, DAY, EVENTS, HOUR, SECOND, ids, names};
use crate::service::{StoreKind, lane};

promises! {
    pages_have_each_event_once_in_either_order_wherever_it_is_kept,
    an_event_has_its_number_and_state_at_each_endpoint,
    a_dropped_event_that_is_resent_has_the_state_of_its_copy,
    an_event_that_is_not_found_may_be_in_a_gap,
    a_contact_s_event_is_found_while_it_waits_behind_a_failed_one,
    a_list_has_twenty_deliveries_of_an_event_and_its_own_route_has_all,
    payloads_need_their_scope_and_leave_few_audit_entries,
    an_erased_contact_leaves_the_log_and_the_indexes,
    the_log_follows_the_retention_and_the_deletion_of_its_workspace,
    without_its_storage_the_log_has_what_waits_and_says_so,
}

/// The number, state and reason of an event at each of these endpoints.
fn states(event: &Value, endpoints: &[&str]) -> Value {
    let deliveries = event["deliveries"].as_array().unwrap_or_else(|| panic!("{event}"));
    let at = |path: &&str| {
        let found = deliveries.iter().find(|it| path.ends_with(it["endpoint"].as_str().unwrap()));
        found.map_or(Value::Null, |it| json!([it["sequence"], it["state"], it["reason"]]))
    };
    endpoints.iter().map(at).collect()
}

async fn pages_have_each_event_once_in_either_order_wherever_it_is_kept(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let mut expected = Vec::new();
    for hour in 0..30 {
        expected.extend(names(&format!("h{hour}"), 0..2));
        it.deliver_new(&endpoint, names(&format!("h{hour}"), 0..2)).await;
        it.after(HOUR).await;
    }
    it.deliver_new(&endpoint, names("not-archived", 0..3)).await;
    expected.extend(names("not-archived", 0..3));
    expected.reverse();
    for limit in [1, 7, 63, 500] {
        assert_eq!(ids(&it.all(&format!("{EVENTS}?limit={limit}")).await), expected, "limit {limit}");
    }
    let page = it.get(&format!("{EVENTS}?limit=63")).await.body;
    assert_eq!(
        [&page["next_cursor"], &page["has_more"], &page["keeps_unrouted"]],
        [&Value::Null, &json!(false), &json!(false)]
    );
    assert!(page["note"].as_str().unwrap().contains("RECADERO_ARCHIVE_EVENTS"), "{page}");
    let oldest_first = it.get(&format!("{EVENTS}?order=asc&limit=500")).await.body;
    assert!(ids(oldest_first["data"].as_array().unwrap()).iter().rev().eq(&expected));

    let period = "since=2026-01-01T03:00:00Z&until=2026-01-01T05:00:00Z&limit=3";
    assert_eq!(ids(&it.all(&format!("{EVENTS}?{period}")).await), ["h4-1", "h4-0", "h3-1", "h3-0"]);
    assert_eq!(it.all(&format!("{EVENTS}?event_type=message.sent")).await.len(), 63);
    assert_eq!(it.all(&format!("{EVENTS}?event_type=order.placed")).await.len(), 0);
    for id in ["h0-0", "h29-1", "not-archived-1"] {
        let found = it.all(&format!("{EVENTS}?contact_id=of-{id}&payloads=true")).await;
        assert_eq!((ids(&found), &found[0]["payload"]["text"]), (vec![id], &json!(format!("body of {id}"))));
    }
    assert_eq!(it.all("/v1/workspaces/other/events").await.len(), 0);
    for query in ["order=up", "payloads=yes", "cursor=abc", "contact=7", "event_type=order.*"] {
        assert!(it.get(&format!("{EVENTS}?{query}")).await.problem().starts_with("422 invalid_query "), "{query}");
    }
    let unknown = it.get(&format!("{EVENTS}/never")).await.problem();
    assert!(unknown.starts_with("404 not_found ") && unknown.contains("RECADERO_ARCHIVE_EVENTS"), "{unknown}");
}

async fn an_event_has_its_number_and_state_at_each_endpoint(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let paths = [it.endpoint().await, it.endpoint().await, it.endpoint().await, it.endpoint().await];
    let all @ [quick, refusing, slow, deleted] = paths.each_ref().map(String::as_str);
    it.deliver_new(quick, names("earlier", 0..1)).await;
    it.append_to_all(&all, "e").await;
    it.deliver(quick).await;
    it.attempt(refusing, FAILED, AfterFailure::Drop).await;
    it.attempt(slow, FAILED, AfterFailure::RetryAfter(HOUR)).await;
    let check = async |of_slow: &str, of_deleted: Value| {
        let expected =
            json!([[2, "delivered", null], [1, "dropped", "retries"], [1, of_slow, null], [1, of_deleted, null]]);
        assert_eq!(states(&it.get(&format!("{EVENTS}/e")).await.body, &all), expected);
        let listed = it.all(EVENTS).await;
        assert_eq!(states(listed.iter().find(|event| event["event_id"] == "e").unwrap(), &all), expected);
    };
    check("waiting", json!("waiting")).await;
    it.after(HOUR).await.delete(deleted).await;
    check("waiting", Value::Null).await;
    it.deliver(slow).await;
    // The store forgets that delivery, which is in another file than its event.
    it.deliver_new(slow, names("later", 0..10)).await;
    it.after(8 * DAY).await;
    check("delivered", Value::Null).await;

    it.append(slow, "e").await;
    let again = it.get(&format!("{EVENTS}/e")).await.body;
    assert_eq!(states(&again, &all), json!([null, null, [12, "waiting", null], null]), "the latest with the id counts");
    assert_eq!([&again["event_type"], &again["received_at"]], ["message.sent", "2026-01-09T01:00:00.000Z"]);
    let first = &it.all(&format!("{EVENTS}?until=2026-01-01T00:30:00Z")).await[0];
    assert_eq!(states(first, &all)[2], json!([1, "delivered", null]));
}

async fn a_dropped_event_that_is_resent_has_the_state_of_its_copy(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let check = async |expected: Value| {
        assert_eq!(states(&it.get(&format!("{EVENTS}/e")).await.body, &[&endpoint])[0], expected);
        assert_eq!(states(it.all(EVENTS).await.last().unwrap(), &[&endpoint])[0], expected);
    };
    let resend = async || assert!(it.post(&format!("{endpoint}/events/e/resend"), "{}").await.status < 300);
    it.append(&endpoint, "e").await;
    it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    it.after(HOUR).await;
    check(json!([1, "dropped", "retries"])).await;
    resend().await;
    it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    check(json!([2, "dropped", "retries"])).await;
    resend().await;
    it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(HOUR)).await;
    check(json!([3, "waiting", null])).await;
    it.after(HOUR).await.deliver(&endpoint).await;
    check(json!([3, "delivered", null])).await;
    // It was delivered, whatever becomes of a further copy.
    resend().await;
    it.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    it.deliver_new(&endpoint, names("later", 0..10)).await;
    it.after(8 * DAY).await;
    check(json!([3, "delivered", null])).await;
}

async fn an_event_that_is_not_found_may_be_in_a_gap(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    let why = async || it.get(&format!("{EVENTS}/lost-0")).await.problem();
    assert!(!why().await.contains("gaps"));
    it.after(HOUR).await.deliver_new(&endpoint, names("lost", 0..1)).await;
    it.store.journal().unwrap().cut_journal(it.partition(), 0).await.unwrap();
    let why = why().await;
    assert!(why.starts_with("404 not_found ") && why.contains("gaps between 2026-01-01T01:00:00.000Z"), "{why}");
}

async fn a_contact_s_event_is_found_while_it_waits_behind_a_failed_one(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append(&endpoint, "failing").await;
    it.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(HOUR)).await;
    // They are further apart than the store is asked at once.
    for number in 0..1_600 {
        it.append_for(&endpoint, 0, &format!("e{number}"), (number % 520 == 0).then_some("ana"), "{}").await;
    }
    let found = it.all(&format!("{EVENTS}?contact_id=ana")).await;
    let found = Value::from_iter(found.iter().map(|event| states(event, &[&endpoint])[0].clone()));
    assert_eq!(found, json!([1_562, 1_042, 522, 2].map(|number| json!([number, "waiting", null]))));
}

async fn a_list_has_twenty_deliveries_of_an_event_and_its_own_route_has_all(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let mut endpoints = Vec::new();
    for _ in 0..23 {
        endpoints.push(it.endpoint().await);
    }
    for id in names("e", 0..50) {
        it.append_to_all(&Vec::from_iter(endpoints.iter().map(String::as_str)), &id).await;
    }
    it.after(SECOND).await;
    it.restart().await;
    it.take_requests();
    let count = |event: &Value| json!([event["deliveries"].as_array().unwrap().len(), event["has_more_deliveries"]]);
    let listed = it.all(EVENTS).await;
    assert_eq!(Vec::from_iter(listed.iter().map(count)), vec![json!([20, true]); 50]);
    assert!(it.take_requests() < 25, "deliveries are read per page");
    assert_eq!(count(&it.get(&format!("{EVENTS}/e-7")).await.body), json!([23, false]));
}

async fn payloads_need_their_scope_and_leave_few_audit_entries(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.append_body(&endpoint, "e", "{\n \"n\": 1.50 }").await;
    let (one, with_payloads) = (format!("{EVENTS}/e"), format!("{EVENTS}?payloads=true"));
    let reads = async || {
        Vec::from_iter(
            it.all("/v1/audit?workspace=acme&action=payload_read").await.iter().map(|it| it["event"].clone()),
        )
    };

    let staff = it.post("/v1/staff-tokens", r#"{"name":"Support"}"#).await.body;
    let staff = staff["token"].as_str().unwrap();
    let hidden = it.send_as(staff, "GET", &one, "").await;
    assert_eq!((hidden.status, hidden.body.get("payload")), (200, None), "{hidden:?}");
    assert!(it.send_as(staff, "GET", &with_payloads, "").await.problem().starts_with("403 forbidden "));
    assert_eq!(it.all(EVENTS).await[0].get("payload"), None);
    assert_eq!(reads().await.len(), 0);

    for path in [&one, &with_payloads, &with_payloads, &with_payloads] {
        assert!(it.get(path).await.text.contains("\"payload\":{\n \"n\": 1.50 }"), "{path}");
    }
    assert_eq!(reads().await, [Value::Null, json!("e")]);
    it.send_as(&it.token("acme", true).await, "GET", &with_payloads, "").await;
    assert_eq!(reads().await.len(), 3, "each reader has an entry");
    it.pass(Duration::from_secs(600));
    it.get(&with_payloads).await;
    assert_eq!(reads().await.len(), 4);
}

async fn an_erased_contact_leaves_the_log_and_the_indexes(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    for (id, contact) in [("filed", "ana"), ("other", "bo"), ("in-journal", "ana")] {
        it.after(HOUR).await.append_for(&endpoint, 0, id, Some(contact), r#"{"text":"private"}"#).await;
        it.deliver(&endpoint).await;
    }
    assert_eq!(it.all(&format!("{EVENTS}?contact_id=ana")).await.len(), 2, "the process has read the journal");
    let hash = ContactHash::of("ana");
    let lane = lane(&endpoint, 0);
    let key = it.store.endpoint(&lane.workspace, &lane.endpoint).await.unwrap().unwrap().config.contact_key;
    let traces =
        [hash.0.to_be_bytes().to_vec(), hash.keyed(key).0.to_be_bytes().to_vec(), serde_json::to_vec(&hash).unwrap()];
    for trace in &traces {
        assert!(it.has_bytes(trace).await, "{trace:?}");
    }

    assert_eq!(it.delete("/v1/workspaces/acme/contacts/ana/data").await.status, 200);
    let is_hidden = async || {
        for query in ["payloads=true", "order=asc"] {
            let page = it.get(&format!("{EVENTS}?{query}")).await.body;
            assert_eq!(ids(page["data"].as_array().unwrap()), ["other"], "{query}");
        }
        for list in [EVENTS.to_owned(), format!("{endpoint}/attempts")] {
            assert_eq!(it.all(&format!("{list}?contact_id=ana")).await.len(), 0, "{list}");
        }
        for id in ["filed", "in-journal"] {
            assert_eq!(it.get(&format!("{EVENTS}/{id}")).await.status, 404, "{id}");
            assert_eq!(it.get(&format!("{endpoint}/events/{id}")).await.body["payload"], Value::Null, "{id}");
        }
    };
    is_hidden().await;
    it.after(HOUR).await;
    is_hidden().await;
    it.clean().await;
    is_hidden().await;
    for trace in &traces {
        assert!(!it.has_bytes(trace).await, "{trace:?}");
    }
}

async fn the_log_follows_the_retention_and_the_deletion_of_its_workspace(kind: StoreKind) {
    let it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..1)).await;
    it.after(3 * DAY).await.deliver_new(&endpoint, names("filed", 0..1)).await;
    it.after(HOUR).await.deliver_new(&endpoint, names("in-journal", 0..1)).await;
    assert_eq!(it.all(EVENTS).await.len(), 3);
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced", "keep_payloads": false, "log_days": 2}"#).await;
    let page = it.get(&format!("{EVENTS}?payloads=true")).await;
    assert_eq!(ids(page.body["data"].as_array().unwrap()), ["in-journal-0", "filed-0"]);
    assert_eq!(page.body["kept_since"], "2026-01-02T01:00:00.001Z");
    for path in ["?payloads=true", "?payloads=true&contact_id=of-filed-0", "/filed-0", "/in-journal-0"] {
        let text = it.get(&format!("{EVENTS}{path}")).await.text;
        assert!(text.contains(r#""payload":null"#) && !text.contains("body of"), "{text}");
    }
    assert_eq!(it.get(&format!("{EVENTS}/old-0")).await.status, 404);
    assert_eq!(it.all(&format!("{EVENTS}?contact_id=of-old-0")).await.len(), 0);

    it.delete("/v1/workspaces/acme").await;
    it.pass(SECOND);
    it.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    it.deliver_new(&it.endpoint().await, names("second", 0..1)).await;
    for _ in 0..2 {
        assert_eq!(ids(&it.all(EVENTS).await), ["second-0"]);
        assert_eq!(it.get(&format!("{EVENTS}/in-journal-0")).await.status, 404);
        assert_eq!(it.all(&format!("{EVENTS}?contact_id=of-filed-0")).await.len(), 0);
        it.after(SECOND).await;
    }
}

async fn without_its_storage_the_log_has_what_waits_and_says_so(kind: StoreKind) {
    let mut it = Archived::start(kind).await;
    let endpoint = it.endpoint().await;
    it.deliver_new(&endpoint, names("old", 0..1)).await;
    it.after(DAY).await.deliver_new(&endpoint, names("new", 0..1)).await;
    it.restart().await;
    it.set_away(true);
    let page = it.get(EVENTS).await.body;
    assert_eq!((ids(page["data"].as_array().unwrap()), &page["incomplete"]), (vec!["new-0"], &json!(true)));
    assert_eq!(it.get(&format!("{EVENTS}/new-0")).await.status, 200);
    let next = format!("{EVENTS}?cursor={}", page["next_cursor"].as_str().unwrap());
    for path in [&next, &format!("{EVENTS}/old-0"), &format!("{EVENTS}?contact_id=of-old-0")] {
        assert_eq!(it.get(path).await.status, 503, "{path}");
    }
    it.set_away(false);
    assert_eq!(ids(it.get(&next).await.body["data"].as_array().unwrap()), ["old-0"]);
}

#[tokio::test]
async fn a_page_with_payloads_is_bounded_in_bytes() {
    let it = Archived::start(StoreKind::Memory).await;
    let endpoint = it.endpoint().await;
    for id in names("e", 0..30) {
        it.append_body(&endpoint, &id, &json!({"text": "x".repeat(100_000)}).to_string()).await;
    }
    let path = format!("{EVENTS}?payloads=true");
    assert_eq!(it.get(&path).await.body["data"].as_array().unwrap().len(), 21);
    assert_eq!(it.all(&path).await.len(), 30);
}
