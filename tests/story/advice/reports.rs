//! The report of a webhook is true and steady while its situation develops, and every front end has it.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use serde_json::json;
use tokio::time::{Instant, sleep};

use super::customer::{CONSOLE, Customer};
use super::imitations::{Answer, DOWN, FLOW, Imitation, SERVER, WORKS, refuses, takes};
use crate::checks::{FrontEnds, between, words};
use crate::owner::WORKSPACE;
use crate::shop::ids;

const SECOND: Duration = Duration::from_secs(1);

/// Takes ten requests in any second.
const TEN_PER_SECOND: Imitation = |_| {
    thread_local!(static TAKEN: RefCell<VecDeque<Instant>> = RefCell::default());
    TAKEN.with_borrow_mut(|taken| {
        taken.retain(|at| at.elapsed() < SECOND);
        if taken.len() == 10 {
            return refuses(429, "");
        }
        taken.push_back(Instant::now());
        takes(200)
    })
};

const CAPTCHA: Imitation = |_| refuses(200, "<html><body>Verify you are human</body></html>");

impl Customer {
    fn headline(&self) -> String {
        words(between(&self.page, "<h2 id=\"story\">", "</h2>").next().unwrap())
    }

    async fn status_in_list(&mut self, id: &str) -> String {
        self.open(&format!("{CONSOLE}?query={id}")).await;
        words(between(&self.page, "<td class=\"status\">", "</td>").next().unwrap())
    }
}

#[tokio::test(start_paused = true)]
async fn events_that_wait_behind_a_retry_are_not_ok() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| refuses(500, "")).await;
    customer.publish(0..6).await;
    sleep(SECOND).await;
    assert_eq!(customer.compare_reports(&id, true).await, "retrying server_error test");
    assert_eq!(customer.endpoint(&id).await["health"]["state"], "retrying");
}

#[tokio::test(start_paused = true)]
async fn a_receiver_with_a_limit_has_one_headline_and_one_button_until_it_has_all_events() {
    for (rate, expected) in [(json!(null), "Set a maximum rate"), (json!({"events": 50}), "Lower the maximum rate")] {
        let mut customer = Customer::start(&[]).await;
        let id = customer.add(SERVER, "", TEN_PER_SECOND).await;
        customer.edit(&id, json!({"rate": rate})).await;
        customer.publish(0..600).await;
        let mut seen = BTreeSet::new();
        sleep(SECOND).await;
        while customer.endpoint(&id).await["backlog"]["events"] != 0 {
            customer.compare_reports(&id, seen.is_empty()).await;
            customer.visit(&id, "").await;
            seen.insert((customer.headline(), customer.recommended().map(|button| button.label().to_owned())));
            sleep(2 * SECOND).await;
        }
        let only = ("Your server limits how fast we can send".to_owned(), Some(expected.to_owned()));
        assert_eq!(seen, BTreeSet::from([only]));
        assert_eq!(customer.arrived(), ids(0..600));
        assert_eq!(customer.compare_reports(&id, false).await, "healthy - -");
    }
}

#[tokio::test(start_paused = true)]
async fn a_rate_that_the_receiver_allows_ends_the_advice() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", TEN_PER_SECOND).await;
    customer.publish(0..300).await;
    sleep(SECOND).await;
    customer.edit(&id, json!({"rate": {"events": 9}})).await;
    assert_eq!(customer.compare_reports(&id, false).await, "limited too_many -");
    sleep(5 * SECOND).await;
    assert_eq!(customer.compare_reports(&id, false).await, "healthy - -");
}

#[tokio::test(start_paused = true)]
async fn a_burst_that_has_ended_is_never_called_hopeless() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", WORKS).await;
    customer.edit(&id, json!({"rate": {"events": 5}})).await;
    for second in 0..20 {
        customer.publish(50 * second..50 * (second + 1)).await;
        sleep(SECOND).await;
    }
    let mut estimates = 0;
    while customer.endpoint(&id).await["backlog"]["events"] != 0 {
        let health = customer.endpoint(&id).await["health"].take();
        assert!(health["overloaded"] == false && !health["detail"].to_string().contains("never"), "{health}");
        estimates += usize::from(health["forecast"]["catch_up_seconds"].is_u64());
        customer.visit(&id, "").await;
        customer.reads(&[], &["does not catch up", "not delivered fast enough"]);
        sleep(3 * SECOND).await;
    }
    assert!(estimates > 50, "{estimates}");
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_channel_is_told_the_cause_and_is_not_advised_to_resend() {
    let mut customer = Customer::start(&[("backlog-max-age", "90s")]).await;
    let id = customer.add(FLOW, "?teams", |_| Answer { is_taken: false, ..takes(202) }).await;
    for second in 0..150 {
        customer.publish(3 * second..3 * (second + 1)).await;
        sleep(SECOND).await;
    }
    let mail = customer.await_mail("Webhook missing events").await.unwrap();
    assert!(mail.contains("more events than we can post") && mail.contains("Select fewer event types"), "{mail}");
    assert!(!mail.contains("Resend") && !mail.contains("can resend"), "{mail}");
    let count = |label| between(&mail, label, " event").next().unwrap().to_owned();
    assert_eq!(count("Not delivered: "), count("Dropped: "), "{mail}");
    assert_eq!(customer.compare_reports(&id, true).await, "behind chat_limit speed_up");
}

#[tokio::test(start_paused = true)]
async fn a_bystander_names_the_webhook_that_caused_it_as_things_stand() {
    let (mut customer, staging, production) = Customer::beside_staging("*").await;
    assert_eq!(customer.compare_reports(&production, true).await, "disabled-automatically shared_quota test");
    assert!(customer.status_in_list(&production).await.contains("Failures of Staging"));
    customer.visit(&production, "").await;
    customer.reads(&["Repair or disable the other one"], &[]);

    customer.answer_at("https://staging.example/", WORKS);
    customer.visit(&staging, "").await;
    customer.press_main("Test").await;
    customer.visit(&production, "").await;
    customer.reads(&["Staging had 8", "the other one works again"], &["Repair or disable"]);

    customer.site.request("DELETE", &format!("{WORKSPACE}/endpoints/{staging}"), String::new()).await;
    assert_eq!(customer.compare_reports(&production, false).await, "disabled-automatically shared_quota test");
    assert!(customer.status_in_list(&production).await.contains("Failures of another webhook"));
    customer.visit(&production, "").await;
    customer.reads(&["A webhook that was deleted since had 8"], &["Repair or disable", "application is not available"]);
}

#[tokio::test(start_paused = true)]
async fn an_accepted_status_ends_the_failure_and_its_e_mail_gives_the_step_once() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| takes(204)).await;
    customer.publish(0..1).await;
    let mail = customer.await_mail("Webhook missing events").await.unwrap();
    assert_eq!(mail.to_lowercase().matches("count 204 as delivered").count(), 1, "{mail}");
    customer.open_link_of(&mail).await;
    customer.press_main("Count 204 as delivered").await;
    assert_eq!(customer.compare_reports(&id, true).await, "dropped - resend");
}

#[tokio::test(start_paused = true)]
async fn what_a_bot_filter_has_swallowed_with_200_is_told_and_resent() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", WORKS).await;
    for (events, receiver) in [(0..3, WORKS), (3..33, CAPTCHA)] {
        customer.answer_at(SERVER, receiver);
        customer.publish(events).await;
        customer.await_idle(&id).await.unwrap();
    }
    assert_eq!(customer.endpoint(&id).await["last_attempt"]["outcome"], "delivered");
    assert_eq!(customer.compare_reports(&id, true).await, "failing bot_filter test");
    let mail = customer.await_mail("Webhook missing events").await.unwrap();
    assert!(mail.contains("exempt this URL from the bot filter"), "{mail}");
    assert_eq!(customer.site.mailbox.about(&id).len(), 1);

    customer.answer_at(SERVER, WORKS);
    customer.open_link_of(&mail).await;
    customer.press_main("Test").await;
    customer.reads(&["probably did not arrive"], &[]);
    customer.publish(33..35).await;
    customer.await_idle(&id).await.unwrap();
    assert_eq!(customer.compare_reports(&id, true).await, "dropped - resend");
    customer.visit(&id, "").await;
    customer.press_main("Resend the events that did not arrive").await;
    customer.press_main("Resend").await;
    customer.await_idle(&id).await.unwrap();
    assert_eq!(customer.arrived(), [ids(0..3), ids(33..35), ids(3..33)].concat());
    assert_eq!(customer.compare_reports(&id, false).await, "healthy - -");
}

#[tokio::test(start_paused = true)]
async fn a_resend_that_is_swallowed_too_does_not_hide_the_events() {
    let mut customer = Customer::start(&[("archive-url", "file:///archive"), ("log-payloads", "5")]).await;
    let id = customer.add(SERVER, "", CAPTCHA).await;
    sleep(60 * SECOND).await;
    customer.publish(0..30).await;
    sleep(120 * SECOND).await;
    let mut filter = customer.endpoint(&id).await["report"]["swallowed"].take();
    filter["state"] = json!("delivered");
    let replay = format!("/v1/workspaces/acme/endpoints/{id}/replay");
    customer.site.change("POST", &replay, json!({"filter": filter, "archive": true})).await.unwrap();
    sleep(120 * SECOND).await;

    customer.answer_at(SERVER, WORKS);
    customer.visit(&id, "").await;
    customer.press_main("Test").await;
    customer.visit(&id, "").await;
    customer.press_main("Resend the events that did not arrive").await;
    customer.press_main("Resend").await;
    sleep(120 * SECOND).await;
    assert_eq!(customer.arrived(), ids(0..30));
    assert_eq!(customer.compare_reports(&id, false).await, "healthy - -");
}

#[tokio::test(start_paused = true)]
async fn staff_see_every_quiet_webhook_that_has_dropped_an_event_and_every_disabled_one() {
    let mut customer = Customer::start(&[]).await;
    for number in 0..70 {
        let url = format!("https://host-{}.example/hook", if number < 40 { 0 } else { number });
        customer.answer_at(&url, DOWN);
        let workspace = format!("/v1/workspaces/w{number}");
        let site = &customer.site;
        site.change("PUT", &workspace, json!({"plan": "advanced", "notify": ["owner@acme.example"]})).await.unwrap();
        let endpoint =
            site.change("POST", &format!("{workspace}/endpoints"), json!({"url": url, "events": ["*"]})).await.unwrap();
        if number % 2 == 0 {
            site.change(
                "POST",
                &format!("{workspace}/endpoints/{}/disable", endpoint["id"].as_str().unwrap()),
                json!({}),
            )
            .await;
        }
        site.change("POST", &format!("{workspace}/events"), json!({"event_type": "message.sent"})).await.unwrap();
    }
    sleep(60 * SECOND).await;

    for (start, column, expected) in [
        ("list=failing", "state failing", 35),
        ("list=disabled", "state disabled-manually", 35),
        ("list=disabled&host=host-0.example", "state disabled-manually", 20),
        ("list=failing&cause=status-503", "state failing", 35),
        ("list=hosts", "translate=\"no\">host-", 31),
    ] {
        let mut rows = 0;
        let mut next = Some(format!("/console/trouble?{start}"));
        while let Some(path) = next {
            customer.open(&path).await;
            rows += customer.page.matches(column).count();
            let link = between(&customer.page, "<a ", "</a>").find(|link| link.contains("rel=\"next\""));
            next = link.map(|link| between(link, "href=\"", "\"").next().unwrap().replace("&#38;", "&"));
        }
        assert_eq!(rows, expected, "{start}");
    }
    customer.reads(&["host-0.example : 40", "HTTP 503 : 35"], &["All webhooks are working"]);
    // A count says how many rows its link leads to.
    customer.open("/console/trouble?list=disabled").await;
    customer.reads(&["host-0.example : 20"], &["HTTP 503 : 35"]);

    let lines = async |arguments: &[&str]| {
        customer.site.output(&[&["endpoints", "list", "--json"], arguments].concat()).await.lines().count()
    };
    assert_eq!((lines(&["--sort", "failing"]).await, lines(&["--status", "disabled"]).await), (70, 35));
    let (mut listed, mut cursor) = (BTreeSet::new(), String::new());
    for _ in 0..10 {
        let page = customer.site.json(&format!("/v1/endpoints?limit=7&cursor={cursor}")).await;
        listed.extend(page["data"].as_array().unwrap().iter().map(|row| row["workspace"].to_string()));
        page["next_cursor"].as_str().unwrap_or_default().clone_into(&mut cursor);
    }
    assert_eq!((listed.len(), cursor.as_str()), (70, ""));
}
