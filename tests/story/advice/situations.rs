//! What the pages and e-mails say on the way to a working webhook.

use std::time::Duration;

use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use serde_json::json;
use tokio::time::{advance, sleep};

use super::customer::{CONSOLE, Customer};
use super::imitations::{
    Answer, CHALLENGE, DOWN, FLOW, GOOGLE_CHAT, Imitation, LARK, LOGIN_PAGE, PAGE, PRIVATE_SHEET, SCRIPT, SERVER,
    SHEET, SLACK, STOPPED_FLOW, TO_LOGIN, WORKS, refuses, takes,
};
use crate::checks::FrontEnds;
use crate::owner::WORKSPACE;
use crate::shop::ids;

impl Customer {
    /// A customer whose only webhook was disabled, on the page to which the e-mail leads.
    async fn disabled(options: &[(&str, &str)], url: &str, receiver: Imitation) -> (Self, String) {
        let mut customer = Self::start(options).await;
        let id = customer.add(url, "?json", receiver).await;
        customer.publish(0..10).await;
        let mail = customer.await_mail("Webhook disabled").await.unwrap();
        customer.open_link_of(&mail).await;
        (customer, id)
    }

    pub async fn visit(&mut self, id: &str, below: &str) {
        self.open(&format!("{CONSOLE}/endpoints/{id}{below}")).await;
    }

    pub async fn edit(&self, id: &str, patch: serde_json::Value) {
        self.site.change("PATCH", &format!("{WORKSPACE}/endpoints/{id}"), patch).await.unwrap();
    }

    /// Reads the open page in Spanish, and returns to English.
    async fn reads_in_spanish(&mut self, shown: &[&str]) {
        let path = self.path.clone();
        self.open(&format!("{path}?lang=es")).await;
        self.reads(shown, &[]);
        self.open(&format!("{path}?lang=en")).await;
        self.path = path;
    }

    /// Staging has used up a quota of 8, and then Production is disabled for one failure. Returns their ids.
    pub async fn beside_staging(events_at_first: &str) -> (Self, String, String) {
        let mut customer = Self::start(&[("quota-limit", "8")]).await;
        let staging = customer.add("https://staging.example/", "", |_| refuses(500, "")).await;
        let production = customer.add(SERVER, "", WORKS).await;
        customer.edit(&staging, json!({"description": "Staging"})).await;
        customer.edit(&production, json!({"events": [events_at_first]})).await;
        customer.publish(0..2).await;
        customer.await_idle(&staging).await.unwrap();
        customer.edit(&staging, json!({"events": ["contact.created"]})).await;
        customer.edit(&production, json!({"events": ["*"]})).await;
        customer.answer_at(SERVER, DOWN);
        customer.publish(2..3).await;
        customer.await_mail("Webhook disabled").await.unwrap();
        (customer, staging, production)
    }

    #[track_caller]
    pub fn reads(&self, shown: &[&str], hidden: &[&str]) {
        let text = self.text();
        assert!(shown.iter().all(|words| text.contains(words)), "{shown:?} in {text}");
        assert!(!hidden.iter().any(|words| text.contains(words)), "{hidden:?} in {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn after_a_status_is_accepted_the_owner_is_told_what_the_receiver_probably_has() {
    let (mut customer, id) = Customer::disabled(&[], SCRIPT, SHEET).await;
    customer.visit(&id, "/events/e0").await;
    customer.reads(&["Your Google script answered 302"], &["Count 302 as delivered"]);
    customer.visit(&id, "").await;
    customer.press_main("Count 302 as delivered").await;
    customer.press_main("Enable").await;
    customer.reads(&["probably already has the events to which it answered 302"], &[]);
    assert!(customer.page.contains("value=\"all\" checked"));
}

#[tokio::test(start_paused = true)]
async fn a_script_that_turns_private_fails_although_its_status_is_accepted() {
    let mut customer = Customer::start(&[]).await;
    for (url, outcome) in [(SCRIPT, "failed"), (SERVER, "delivered")] {
        let id = customer.add(url, "", PRIVATE_SHEET).await;
        customer.edit(&id, json!({"success": [200, 302]})).await;
        let event = json!({"event_type": "message.sent"});
        let route = format!("{WORKSPACE}/endpoints/{id}/test");
        assert_eq!(customer.site.change("POST", &route, event.clone()).await.unwrap()["outcome"], outcome);
        customer.site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
        sleep(Duration::from_secs(1)).await;
        assert_eq!(customer.endpoint(&id).await["last_attempt"]["outcome"], outcome);
    }
}

#[tokio::test(start_paused = true)]
async fn a_test_says_that_a_web_page_has_answered() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| Answer { body: PAGE, ..takes(200) }).await;
    customer.visit(&id, "/test").await;
    customer.press_main("Send test event").await;
    customer.reads(&["Test event delivered", "A web page answered", "Check that the event has arrived"], &[]);
}

#[tokio::test(start_paused = true)]
async fn a_firewall_is_told_the_addresses_of_the_platform() {
    let options = [("egress-addresses", "198.51.100.7")];
    Customer::disabled(&options, SERVER, |_| refuses(403, PAGE)).await.0.reads(&["198.51.100.7"], &[]);
    Customer::disabled(&options, SERVER, |_| refuses(500, PAGE)).await.0.reads(&[], &["198.51.100.7"]);
}

#[tokio::test(start_paused = true)]
async fn a_receiver_for_which_no_pace_is_found_gets_a_rate() {
    let (mut customer, _) = Customer::disabled(&[], SERVER, |_| refuses(429, "")).await;
    customer.press_main("Set a maximum rate").await;
    assert!(customer.page.contains("id=\"rate_events\""));
}

#[tokio::test(start_paused = true)]
async fn the_form_asks_what_a_flow_wants_and_names_an_unsupported_chat() {
    let mut customer = Customer::start(&[]).await;
    customer.open(&format!("{CONSOLE}/endpoints/new")).await;
    customer.save(FLOW, "").await;
    customer.reads(&["Choose Microsoft Teams if"], &[]);
    assert_eq!(customer.site.json(&format!("{WORKSPACE}/endpoints")).await["data"], json!([]));
    let form = crate::owner::hidden_fields(&customer.page);
    for (url, hint) in [
        (FLOW, "Choose Microsoft Teams if"),
        (GOOGLE_CHAT, "This chat service is not supported"),
        (LARK, "This chat service is not supported"),
    ] {
        let check =
            customer.site.request("POST", &format!("{CONSOLE}/endpoints/check"), format!("{form}&url={url}")).await;
        assert!(check.body().contains(hint), "{check:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_resend_is_possible_but_not_recommended_until_a_test_passes() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(FLOW, "json", |_| refuses(400, "")).await;
    customer.publish(0..2).await;
    customer.await_idle(&id).await.unwrap();
    customer.visit(&id, "/dropped").await;
    customer.reads(&["Your server answered 400", "Resend 2 events"], &[]);
    customer.press_main("Repair the webhook").await;
    customer.reads(&["Resend 2 events"], &["chat service"]);
    customer.press_main("Test").await;
    customer.answer_at(FLOW, WORKS);
    customer.press_main("Test").await;
    customer.press_main("Resend 2 events").await;
    customer.press_main("Resend").await;
    assert!(customer.path.ends_with(&id), "each step returns to the repair");
}

#[tokio::test(start_paused = true)]
async fn a_closed_channel_is_disabled_at_once_unless_it_recovers_automatically() {
    let revoked: Imitation = |_| refuses(400, "invalid_token");
    let refused: Imitation = |_| refuses(400, "invalid_blocks");
    for (url, format, receiver, recovers, is_gone) in [
        (FLOW, "teams", STOPPED_FLOW, false, true),
        (FLOW, "teams", STOPPED_FLOW, true, false),
        (FLOW, "json", STOPPED_FLOW, false, false),
        (SLACK, "slack", revoked, false, true),
        (SLACK, "slack", refused, false, false),
    ] {
        let mut customer = Customer::start(&[("recovery", "5m")]).await;
        let id = customer.add(url, format, receiver).await;
        customer.edit(&id, json!({"recover": recovers})).await;
        customer.publish(0..1).await;
        sleep(Duration::from_secs(1)).await;
        let endpoint = customer.endpoint(&id).await;
        assert_eq!(endpoint["last_attempt"]["status"], 400);
        assert_eq!(endpoint["disabled"]["reason"] == "gone", is_gone, "{format}, {recovers}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_of_an_old_url_is_not_shown_below_the_new_one() {
    let (mut customer, _) = Customer::disabled(&[], SERVER, |_| refuses(404, "")).await;
    customer.press_main("Change URL").await;
    customer.answer_at("https://new.example/", WORKS);
    customer.save("https://new.example/", "json").await;
    customer.reads(&["have changed since"], &["nothing at this URL", "Last error"]);
    customer.press_main("Test").await;
    customer.press_main("Enable").await;
}

#[tokio::test(start_paused = true)]
async fn the_webhook_that_used_up_the_quota_is_named_first() {
    let (mut customer, _, production) = Customer::beside_staging("*").await;
    let mail = customer.await_mail("Webhook disabled").await.unwrap();
    let (summary, _) = mail.split_once("/console/").unwrap();
    assert!(summary.contains("Staging") && !mail.contains("probably stopped"), "{mail}");
    customer.visit(&production, "").await;
    customer.reads(&["Staging had 8 of the failures, and this webhook only 1"], &["probably stopped"]);
    customer.press_main("Test").await;
    customer.reads(&["probably stopped"], &[]);
    customer.answer_at(SERVER, WORKS);
    for label in ["Test", "Enable", "Enable"] {
        customer.press_main(label).await;
    }
    customer.reads(&["Another webhook has used 8 of the 8 failures", "the other one: Staging"], &[]);
    customer.reads_in_spanish(&["Otro webhook ha usado 8 de los 8 fallos"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_webhook_without_a_delivery_keeps_its_cause_and_is_told_of_the_shared_quota() {
    let (mut customer, staging, production) = Customer::beside_staging("contact.created").await;
    customer.visit(&production, "").await;
    customer.reads(&["Staging had 8 of the failures", "probably stopped"], &["may well work"]);
    customer.site.request("DELETE", &format!("{WORKSPACE}/endpoints/{staging}"), String::new()).await;
    customer.visit(&production, "").await;
    customer.reads(&["A webhook that was deleted since had 8 of the failures", "probably stopped"], &["Staging"]);
    customer.reads_in_spanish(&["8 de los fallos"]).await;
}

#[tokio::test(start_paused = true)]
async fn the_end_of_a_repair_leads_to_the_other_disabled_webhooks() {
    let mut customer = Customer::start(&[]).await;
    let urls = ["a", "b", "c", "d"].map(|path| format!("https://dead.example/{path}"));
    let mut webhooks = Vec::new();
    for url in &urls {
        webhooks.push(customer.add(url, "", DOWN).await);
    }
    customer.publish(0..30).await;
    sleep(Duration::from_secs(400)).await;
    customer.answer_at(&urls[0], WORKS);
    customer.visit(&webhooks[0], "").await;
    for label in ["Test", "Enable", "Enable"] {
        customer.press_main(label).await;
    }
    customer.reads(&["3 other webhooks are still disabled"], &[]);
    assert!(webhooks[1..].iter().all(|id| customer.page.contains(&format!("href=\"{CONSOLE}/endpoints/{id}\""))));
}

#[tokio::test(start_paused = true)]
async fn what_has_expired_is_unknown() {
    let (mut customer, id) = Customer::disabled(&[], SERVER, DOWN).await;
    advance(Duration::from_secs(8 * 86_400)).await;
    sleep(Duration::from_secs(90)).await;
    customer.site.sign_in().await;
    customer.visit(&id, "").await;
    let untrue = ["No attempts yet", "This webhook 0", "Other webhooks", "first event"];
    customer.reads(&["no longer has"], &untrue);
    customer.site.change("POST", &format!("{WORKSPACE}/endpoints/{id}/enable"), json!({})).await.unwrap();
    for below in ["", "/attempts"] {
        customer.visit(&id, below).await;
        customer.reads(&[], &untrue);
    }
}

#[tokio::test(start_paused = true)]
async fn whoever_disables_a_webhook_is_told_how_long_events_wait() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", WORKS).await;
    customer.visit(&id, "/disable").await;
    customer.reads(&["up to 72 h", "100000"], &[]);
    customer.press_main("Disable").await;
    customer.reads(&["up to 72 h", "100000"], &[]);
}

#[tokio::test(start_paused = true)]
async fn a_web_page_is_never_called_a_repair() {
    const CHECK: &str = "<b>First check that the test event has arrived. Otherwise the events would be lost.</b>";
    const LOGIN: &str = "https://shop.example/login";
    let (mut customer, _) = Customer::disabled(&[], SERVER, TO_LOGIN).await;
    customer.reads_in_spanish(&["conserva la URL y pide a quien administra el sitio"]).await;
    customer.press_main("Change URL").await;
    customer.answer_at(LOGIN, LOGIN_PAGE);
    customer.save(LOGIN, "json").await;
    customer.press_main("Test").await;
    customer.reads_in_spanish(&["No podemos saber si está resuelto", "los eventos se perderían"]).await;
    customer.reads(&["We cannot tell"], &["seems to be solved"]);
    assert!(customer.page.contains(CHECK));
    customer.press_main("Enable").await;
    assert!(customer.page.contains(CHECK));

    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", DOWN).await;
    customer.publish(0..1).await;
    customer.await_idle(&id).await.unwrap();
    customer.answer_at(SERVER, LOGIN_PAGE);
    customer.visit(&id, "").await;
    customer.press_main("Test").await;
    customer.reads(&["A web page answered the test"], &["seems to be solved", "answers again"]);
    assert!(customer.page.contains(CHECK));
    customer.press_main("Resend 1 event").await;
    assert!(customer.page.contains(CHECK));
}

#[tokio::test(start_paused = true)]
async fn an_accepted_status_does_not_make_a_test_pass_that_never_arrives() {
    let filter: Imitation = |_| refuses(200, "<html>Verify you are human</html>");
    for (receiver, english, spanish) in
        [(filter, "bot filter", "filtro de bots"), (TO_LOGIN, "leads to a sign-in", "lleve a un inicio de sesión")]
    {
        let (mut customer, id) = Customer::disabled(&[], SERVER, DOWN).await;
        customer.edit(&id, json!({"success": [200, 202, 302]})).await;
        customer.answer_at(SERVER, receiver);
        customer.press_main("Test").await;
        customer.reads(&[english, "would probably be lost"], &["Test event delivered", "solved"]);
        customer.reads_in_spanish(&[spanish, "es probable que tus eventos se pierdan"]).await;
        assert_eq!(customer.recommended().unwrap().label(), "Test");
        customer.visit(&id, "/enable").await;
        customer.reads(&["Otherwise the events would be lost"], &[]);
        assert_eq!(customer.recommended().unwrap().label(), "Test");
    }
}

#[tokio::test(start_paused = true)]
async fn nothing_is_resent_on_advice_while_events_go_into_an_accepted_filter_or_sign_in() {
    let waf: Imitation = |_| refuses(202, "").with("x-amzn-waf-action: challenge");
    for (receiver, words) in [(waf, "bot filter"), (TO_LOGIN, "leads to a sign-in")] {
        let mut customer = Customer::start(&[]).await;
        let id = customer.add(SERVER, "", receiver).await;
        customer.publish(0..2).await;
        customer.await_idle(&id).await.unwrap();
        customer.edit(&id, json!({"success": [200, 202, 302]})).await;
        customer.publish(2..3).await;
        customer.await_idle(&id).await.unwrap();
        customer.visit(&id, "").await;
        customer.reads(&[words], &[]);
        assert_eq!(customer.recommended().unwrap().label(), "Test");
    }
}

#[tokio::test(start_paused = true)]
async fn a_first_test_shows_its_explanation_and_then_its_correction_above_the_form() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| takes(204)).await;
    customer.visit(&id, "/test").await;
    customer.press_main("Send test event").await;
    let parts = ["Your server answered 204", "Count 204 as delivered", "<textarea"];
    assert!(parts.map(|part| customer.page.find(part).expect(part)).is_sorted());
}

#[tokio::test(start_paused = true)]
async fn no_other_page_recommends_enabling_a_webhook_that_fails() {
    let (mut customer, id) = Customer::disabled(&[], SERVER, DOWN).await;
    customer.visit(&id, "/attempts").await;
    assert!(customer.recommended().is_none() && customer.page.contains("/enable"));
    customer.open(CONSOLE).await;
    assert!(customer.recommended().is_none() && customer.page.contains("/enable"));
}

#[tokio::test(start_paused = true)]
async fn a_change_ends_a_passed_test_and_a_new_name_keeps_a_diagnosis() {
    let (mut customer, id) = Customer::disabled(&[], SERVER, DOWN).await;
    customer.answer_at(SERVER, WORKS);
    customer.press_main("Test").await;
    customer.edit(&id, json!({"headers": {"x-key": "other"}})).await;
    customer.visit(&id, "").await;
    customer.reads(&["have changed since the last test"], &["solved"]);
    customer.reads_in_spanish(&["desde la última prueba"]).await;
    customer.press_main("Test").await;
    customer.press_main("Enable").await;

    let (mut customer, id) = Customer::disabled(&[], SLACK, |_| refuses(403, "invalid_token")).await;
    customer.edit(&id, json!({"description": "Sales"})).await;
    customer.visit(&id, "").await;
    customer.reads(&["this URL is no longer valid"], &[]);
}

#[tokio::test(start_paused = true)]
async fn an_accepted_status_is_remembered_after_many_deliveries() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| takes(202)).await;
    customer.publish(0..2).await;
    customer.await_idle(&id).await.unwrap();
    customer.visit(&id, "").await;
    customer.press_main("Count 202 as delivered").await;
    customer.publish(2..40).await;
    customer.await_idle(&id).await.unwrap();
    for below in ["", "/dropped"] {
        customer.visit(&id, below).await;
        customer.reads(&["probably already has the events to which it answered 202"], &["is missing"]);
        customer.reads_in_spanish(&["ya tenga los eventos a los que respondió 202"]).await;
    }
}

#[tokio::test(start_paused = true)]
async fn with_the_preset_events_wait_while_a_bot_filter_answers_202() {
    let mut customer = Customer::start(&[("success", "2xx"), ("on-exhausted", "hold")]).await;
    let id = customer.add(SERVER, "", |_| refuses(202, CHALLENGE)).await;
    customer.publish(0..30).await;
    let mail = customer.await_mail("Webhook disabled").await.unwrap();
    assert!(mail.contains("bot filter"), "{mail}");
    assert_eq!(customer.endpoint(&id).await["backlog"]["events"], 30);

    customer.open_link_of(&mail).await;
    customer.reads(&["A bot filter answered 202"], &["Count 202"]);
    customer.answer_at(SERVER, WORKS);
    while let Some(button) = customer.recommended() {
        assert!(customer.pressed.len() < 5, "{:?}", customer.pressed);
        customer.press(button, None).await;
    }
    customer.await_idle(&id).await.unwrap();
    assert_eq!(customer.arrived(), ids(0..30));
}

#[tokio::test(start_paused = true)]
async fn an_accepted_202_with_a_mere_web_page_or_a_quoted_captcha_is_delivered() {
    let page: Imitation = |_| Answer { body: PAGE, ..takes(202) };
    let echo: Imitation =
        |_| Answer { body: r#"{"received": "the captcha says: verify you are human"}"#, ..takes(202) };
    for receiver in [page, echo] {
        let mut customer = Customer::start(&[("success", "2xx")]).await;
        let id = customer.add(SERVER, "", receiver).await;
        customer.publish(0..2).await;
        customer.await_idle(&id).await.unwrap();
        assert_eq!(customer.arrived(), ids(0..2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_bot_that_refuses_a_message_with_200_is_not_called_healthy() {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(LARK, "", |_| refuses(200, r#"{"code":19002,"msg":"params error, msg_type need"}"#)).await;
    customer.publish(0..1).await;
    customer.await_idle(&id).await.unwrap();
    customer.visit(&id, "").await;
    customer.reads(&["refused the message: it is not supported"], &["Events are being delivered"]);
    assert_eq!(customer.recommended().unwrap().label(), "Change URL");
}

/// A customer who has rotated the secret, and whose receiver has refused every event since.
async fn refused_after_a_rotation() -> (Customer, String) {
    let mut customer = Customer::start(&[]).await;
    let id = customer.add(SERVER, "", |_| refuses(401, "bad signature")).await;
    let rotate = format!("{WORKSPACE}/endpoints/{id}/rotate-secret");
    customer.site.change("POST", &rotate, json!({"overlap_hours": 1})).await.unwrap();
    customer.publish(0..10).await;
    let mail = customer.await_mail("Webhook disabled").await.unwrap();
    assert!(mail.contains("Finish rotation"), "{mail}");
    customer.open_link_of(&mail).await;
    (customer, id)
}

#[tokio::test(start_paused = true)]
async fn a_receiver_that_has_only_the_new_secret_is_repaired_by_finishing_the_rotation() {
    let (mut customer, id) = refused_after_a_rotation().await;
    customer.press_main("Finish rotation").await;
    assert!(customer.endpoint(&id).await["secret_overlap_until"].is_null());
    customer.answer_at(SERVER, WORKS);
    customer.press_main("Test").await;
    while let Some(button) = customer.recommended() {
        assert!(customer.pressed.len() < 6, "{:?}", customer.pressed);
        customer.press(button, None).await;
    }
    customer.await_idle(&id).await.unwrap();
    assert_eq!(customer.arrived(), ids(0..10));
}

#[tokio::test(start_paused = true)]
async fn a_rotation_that_has_ended_by_itself_leads_to_a_test() {
    let (mut customer, id) = refused_after_a_rotation().await;
    sleep(Duration::from_secs(3_600)).await;
    customer.visit(&id, "").await;
    assert_eq!(customer.recommended().unwrap().label(), "Test");
}

#[tokio::test(start_paused = true)]
async fn a_test_fails_at_a_receiver_that_fails_on_accents() {
    let mut customer = Customer::start(&[]).await;
    let id =
        customer.add(SERVER, "", |body| if body.to_string().is_ascii() { takes(200) } else { refuses(401, "") }).await;
    for event_type in KNOWN_EVENT_TYPES.iter().map(|known| known.event_type) {
        let path = format!("{WORKSPACE}/endpoints/{id}/test");
        let row = customer.site.change("POST", &path, json!({"event_type": event_type})).await.unwrap();
        assert_eq!(row["status"], 401, "{event_type}");
    }
}
