//! Each button that sends events sends those that it names, whatever its owner has skipped or discarded earlier.

use std::ops::Range;
use std::time::Duration;

use serde_json::json;
use tokio::time::{advance, sleep};

use crate::checks::{FrontEnds, between, lost_in, words};
use crate::owner::hidden_fields;
use crate::receivers::Behaviour;
use crate::shop::{Shop, ids};

const ARCHIVE: (&str, &str) = ("archive-url", "file:///archive");
const RETRIES: (&str, &str) = ("retry-delays", "1s");
const HOUR: Duration = Duration::from_secs(3_600);
const TWO_WEEKS: Duration = Duration::from_secs(14 * 86_400);

/// Events may wait longer than the archive keeps them, so a backlog does not continue there, and its limits lose events.
const STAYS_IN_STORE: [(&str, &str); 2] = [("backlog-max-age", "31d"), ("dropped-retention", "72h")];

impl Shop {
    async fn with_archive(options: &[(&str, &str)]) -> Self {
        let shop = Self::start(&[options, &[ARCHIVE, RETRIES]].concat()).await;
        // The archive begins in the background.
        sleep(Duration::from_secs(5)).await;
        shop
    }

    async fn come_back_after(&mut self, time: Duration) {
        sleep(Duration::from_secs(90)).await;
        advance(time).await;
        sleep(Duration::from_secs(90)).await;
        self.site.sign_in().await;
    }

    /// Publishes events while the endpoint is disabled, and enables it.
    async fn collect(&self, numbers: Range<u32>, backlog: &str) -> Vec<String> {
        self.post("/disable", json!({})).await;
        self.publish(numbers).await;
        sleep(Duration::from_secs(5)).await;
        self.post("/enable", json!({"backlog": backlog})).await;
        self.arrivals().await
    }

    async fn refuse(&self, numbers: Range<u32>) {
        self.behave(Behaviour::Answers(422));
        self.publish(numbers).await;
        self.arrivals().await;
        self.behave(Behaviour::Works);
    }

    /// The forms of a page whose action ends like this.
    async fn forms(&self, page: &str, action: &str) -> Vec<String> {
        let page = self.site.found(&self.page(page)).await.unwrap();
        between(&page, "<form", "</form>").filter(|form| action_of(form).ends_with(action)).map(str::to_owned).collect()
    }

    /// Presses the first such button, and confirms. Checks that as many events arrive as both have said, and returns them.
    async fn press(&self, page: &str, action: &str, choices: &str) -> Vec<String> {
        let form = &self.forms(page, action).await[0];
        let mut named = Vec::from_iter(number_in(between(form, "<button", "</button>").next().unwrap()));
        let mut fields = hidden_fields(form) + choices;
        if action == "/replay" {
            let asked = self.site.ask(action_of(form), fields).await;
            let question = between(&asked, "question\"", "</form>").next().unwrap();
            named.push(number_in(between(question, "<h1", "</h1>").next().unwrap()).unwrap());
            fields = hidden_fields(question);
        }
        let response = self.site.request("POST", action_of(form), fields).await;
        assert_eq!(response.status(), 303, "{page}: {}", words(response.body()));
        let arrived = self.arrivals().await;
        assert!(named.iter().all(|count| *count == arrived.len()), "{page}: {} for {named:?}", arrived.len());
        arrived
    }
}

fn action_of(form: &str) -> &str {
    between(form, "action=\"", "\"").next().unwrap_or_default()
}

pub fn number_in(html: &str) -> Option<usize> {
    words(html).split(' ').find_map(|word| word.parse().ok())
}

/// The owner has discarded events 0 to 199. Some time later, 200 is delivered, and 201 to 203 are dropped.
async fn three_drops_after_a_discard(time: Duration) -> Shop {
    let mut shop = Shop::with_archive(&[]).await;
    shop.collect(0..200, "discard").await;
    shop.come_back_after(time).await;
    shop.collect(200..201, "deliver").await;
    shop.refuse(201..204).await;
    shop
}

#[tokio::test(start_paused = true)]
async fn no_button_sends_events_that_the_owner_has_discarded() {
    for time in [TWO_WEEKS, HOUR] {
        for (page, action, expected) in [
            ("", "/replay", 201..204),
            ("/dropped", "/replay", 201..204),
            ("/attempts", "/replay", 200..204),
            ("/attempts?outcome=failed", "/replay", 201..204),
            ("/attempts?outcome=delivered", "/replay", 200..201),
            ("/dropped?reason=retries", "/resend", 201..202),
            ("/events/e202", "/resend", 202..203),
        ] {
            let shop = three_drops_after_a_discard(time).await;
            assert_eq!(shop.press(page, action, "").await, ids(expected), "{page} after {time:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn discarded_events_are_sent_if_the_owner_selects_them() {
    let shop = three_drops_after_a_discard(HOUR).await;
    assert_eq!(shop.press("/dropped?reason=discarded", "/replay", "").await, ids(0..200));
    let shop = three_drops_after_a_discard(TWO_WEEKS).await;
    let mut form = shop.forms("/attempts", "/replay").await.remove(0);
    let mut question = String::new();
    // Each confirmation has a button that leads to the other one.
    for (count, button) in [(4, "Include"), (204, "Leave out"), (4, "Include"), (204, "Leave out")] {
        let page = shop.site.ask(action_of(&form), hidden_fields(&form)).await;
        question = between(&page, "question\"", "</form>").next().unwrap().to_owned();
        form = between(&page, "<form class=\"send-again", "</form>").next().unwrap().to_owned();
        assert!(number_in(&question) == Some(count) && form.contains(button), "{page}");
    }
    assert_eq!(shop.arrivals().await, ids(0..0));
    assert_eq!(shop.site.request("POST", action_of(&question), hidden_fields(&question)).await.status(), 303);
    assert_eq!(shop.arrivals().await, ids(0..204));
}

#[tokio::test(start_paused = true)]
async fn programs_get_discarded_events_unless_they_exclude_them() {
    let shop = three_drops_after_a_discard(HOUR).await;
    for archive in [false, true] {
        let filter = json!({"state": "dropped", "since": "2020-01-01"});
        let mut request = json!({"dry_run": true, "archive": archive, "filter": filter});
        assert_eq!(shop.post("/replay", request.clone()).await["matched"], 203);
        request["filter"]["exclude_discarded"] = json!(true);
        assert_eq!(shop.post("/replay", request).await["matched"], 3);
    }
    shop.site.output(&["endpoints", "replay", "--workspace", "acme", &shop.endpoint, "--exclude-discarded"]).await;
    assert_eq!(shop.arrivals().await, ids(200..204));
}

#[tokio::test(start_paused = true)]
async fn each_choice_of_enabling_sends_as_many_events_as_it_says() {
    for (choice, expected) in [("all", 201..206), ("deliver", 204..206)] {
        let shop = three_drops_after_a_discard(HOUR).await;
        shop.post("/disable", json!({})).await;
        shop.publish(204..206).await;
        sleep(Duration::from_secs(1)).await;
        let form = &shop.forms("/enable", "/enable").await[0];
        let label = between(form, "type=\"radio\"", "</label>").find(|it| it.contains(&format!("\"{choice}\"")));
        assert_eq!(number_in(label.unwrap()), Some(expected.len()));
        assert_eq!(shop.press("/enable", "/enable", &format!("&backlog={choice}")).await, ids(expected));
    }
}

#[tokio::test(start_paused = true)]
async fn the_button_for_lost_events_leaves_out_an_event_that_was_skipped() {
    for (dropped_max, lost) in [("0", 50), ("20", 30)] {
        let limits = [("backlog-max-events", "10"), ("backlog-borrow", "false"), ("dropped-max-events", dropped_max)];
        let mut shop = Shop::with_archive(&[&limits[..], &STAYS_IN_STORE, &[("preset", "general")]].concat()).await;
        shop.refuse(0..1).await;
        assert_eq!(shop.press("/events/e0/skip", "/skip", "").await, ids(0..0));
        shop.come_back_after(TWO_WEEKS).await;
        assert_eq!(shop.collect(1..61, "deliver").await, ids(51..61));

        for page in ["", "/dropped"] {
            assert_eq!(lost_in(&words(&shop.site.found(&shop.page(page)).await.unwrap())), Some(lost));
        }
        assert_eq!(shop.press("", "/replay", "").await, ids(1..51));
        assert!(shop.forms("", "/replay").await.is_empty(), "nothing is left to offer");
    }
}

#[tokio::test(start_paused = true)]
async fn the_button_for_lost_events_sends_those_that_an_early_enabling_had_restored() {
    let limits = [("backlog-max-events", "10"), ("dropped-max-events", "3")];
    let shop = Shop::with_archive(&[limits, STAYS_IN_STORE].concat()).await;
    shop.refuse(0..3).await;
    shop.behave(Behaviour::Answers(422));
    shop.collect(3..4, "all").await;
    shop.behave(Behaviour::Works);
    assert_eq!(shop.collect(4..30, "deliver").await, ids(20..30));
    assert_eq!(shop.press("", "/replay", "").await, ids(0..20));
}

#[tokio::test(start_paused = true)]
async fn no_page_of_a_disabled_webhook_recommends_a_resend() {
    let shop = Shop::with_archive(&[("dropped-max-events", "2")]).await;
    shop.refuse(0..3).await;
    shop.post("/disable", json!({})).await;
    shop.publish(3..4).await;
    sleep(Duration::from_secs(1)).await;
    for page in ["", "/enable", "/dropped", "/attempts", "/queue", "/events/e2"] {
        let html = shop.site.found(&shop.page(page)).await.unwrap();
        let text = words(&html).to_lowercase();
        assert!(["resend", "recover", "send again"].iter().all(|verb| !text.contains(verb)), "{page}: {text}");
        assert!(html.contains(&shop.page("/enable")), "{page}");
    }
}
