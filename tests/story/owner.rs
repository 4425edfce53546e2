//! What a workspace's owner and receivers do, as a seed chooses it.

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::buttons::number_in;
use crate::checks::{self, Findings, FrontEnds, Truth, between, id_of, number_of, words};
use crate::receivers::Behaviour;
use crate::reused_id::DEDUPE_WINDOW;
use crate::site::Site;

pub const CONFIRMED_COUNT: &str = "a confirmation counts what is sent";
pub const BUTTON_COUNT: &str = "a button and its confirmation give the same count";
pub const ONLY_DROPPED: &str = "a replay of dropped events sends none that has arrived";
pub const BATCHES: &str = "only an endpoint with batches gets them";

pub const WORKSPACE: &str = "/v1/workspaces/acme";
const NAMES: [&str; 2] = ["billing", "warehouse"];
const CONTACTS: u64 = 6;
const STEPS: usize = 30;
/// How often a wait looks for its condition, a second apart.
const LOOKS_MAX: usize = 600;

pub struct Owner {
    pub site: Site,
    pub findings: Findings,
    /// The options and the steps so far.
    pub diary: Vec<String>,
    pub has_preset: bool,
    /// Whether a backlog continues in the archive.
    pub spills: bool,
    /// The events that the owner has skipped or discarded, with the index of their endpoint.
    pub given_up: BTreeSet<(usize, String)>,
    /// The index of the endpoint that the steps are about.
    pub at: usize,
    /// Without the requests, which the receivers have.
    endpoints: Vec<Truth>,
    /// The contact of each published event.
    contacts: Vec<u64>,
    random: StdRng,
}

impl Owner {
    pub async fn live(seed: u64) -> Self {
        let mut owner = Self::sign_up(seed).await;
        let outage_step = owner.random.random_range(0..STEPS);
        owner.publish(3).await;
        for step in 0..STEPS {
            if owner.random.random_bool(0.15) {
                owner.turn_to(1 - owner.at);
            }
            if step == outage_step {
                owner.long_outage().await;
            }
            owner.step().await;
            sleep(Duration::from_millis(130)).await;
            if owner.random.random_bool(0.15) {
                owner.compare(false).await;
            }
        }
        for at in 0..NAMES.len() {
            owner.turn_to(at);
            owner.repair().await;
            owner.expect_losses_to_be_told().await;
            owner.get_everything_back().await;
            owner.compare(false).await;
            owner.compare_a_batch_member().await;
        }
        owner.reuse_an_id().await;
        owner
    }

    async fn sign_up(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let (has_preset, has_archive) = (seed & 1 == 1, seed & 2 == 2);
        let mut one_of = |values: [&'static str; 2]| values[random.random_range(0..2)];
        let mut options = vec![
            ("retry-delays", "2s,3s,4s"),
            ("dedupe-window", DEDUPE_WINDOW),
            ("max-event-bytes", "1000"),
            ("quota-limit", one_of(["9", "30"])),
            ("backlog-max-bytes", one_of(["1500", "2200"])),
            ("backlog-max-events", one_of(["8", "100"])),
            ("backlog-max-age", one_of(["90s", "72h"])),
            ("dropped-max-events", one_of(["4", "100"])),
            ("log-attempts", one_of(["6", "500"])),
            ("log-events", one_of(["20", "5000"])),
            ("log-payloads", one_of(["3", "50"])),
        ];
        if has_preset {
            options.extend([("preset", "general"), ("recovery", "8s,15s")]);
        }
        let spills = has_archive && seed & 4 == 4;
        if has_archive {
            // A backlog stays in the store if its events may wait longer than the archive keeps them.
            options.retain(|(name, _)| *name != "backlog-max-age");
            options.push(("backlog-max-age", if spills { "72h" } else { "31d" }));
            options.extend([("archive-url", "file:///archive"), ("archive-interval", one_of(["20s", "60s"]))]);
        }
        let site = Site::start(&options).await;
        let mut diary = Vec::from_iter(options.iter().map(|(name, value)| format!("{name}={value}")));
        site.change("PUT", WORKSPACE, json!({"plan": "advanced", "notify": ["owner@acme.example"]})).await.unwrap();
        let mut endpoints = Vec::new();
        for name in NAMES {
            let mut new =
                json!({"url": format!("https://{name}.acme.example/in"), "description": name, "events": ["*"]});
            if random.random_bool(0.3) {
                new["lanes"] = json!(3);
            }
            if random.random_bool(0.2) {
                new["on_exhausted"] = json!(if has_preset { "drop" } else { "hold" });
            }
            if random.random_bool(0.35) {
                new["batch"] = json!({"max_events": 4});
            }
            let created = site.change("POST", &format!("{WORKSPACE}/endpoints"), new).await.unwrap();
            diary.push(format!(
                "{name}: {} lanes, {}, batch {}",
                created["lanes"], created["on_exhausted"], created["batch"]
            ));
            endpoints.push(Truth {
                workspace: "acme".to_owned(),
                endpoint: created["id"].as_str().unwrap().to_owned(),
                holds: created["on_exhausted"] == "hold",
                has_archive,
                ..Truth::default()
            });
        }
        // The archive begins in the background.
        sleep(Duration::from_secs(5)).await;
        let findings = Findings::default();
        Self {
            site,
            findings,
            diary,
            has_preset,
            spills,
            given_up: BTreeSet::new(),
            at: 0,
            endpoints,
            contacts: Vec::new(),
            random,
        }
    }

    async fn step(&mut self) {
        let contact = self.random.random_range(0..CONTACTS);
        match self.random.random_range(0..21) {
            0..3 => {
                let count = self.one_of(&[1, 2, 4, 12]);
                self.publish(count).await;
            }
            3..6 => {
                let status = self.one_of(&[422, 422, 500, 503, 503, 410]);
                let behaviour = self.one_of(&[Behaviour::Answers(status), Behaviour::Refuses(contact)]);
                self.behave(behaviour);
                self.publish(2).await;
                self.pass_time().await;
            }
            6..8 => self.behave(Behaviour::Works),
            8..10 => self.pass_time().await,
            10..12 => self.skip().await,
            12..14 => {
                let id = self.recent_event();
                self.post(&format!("/events/{id}/resend"), json!({})).await;
            }
            14 => {
                let backlog = self.one_of(&["deliver", "all", "all", "discard"]);
                self.post("/disable", json!({})).await;
                self.pass_time().await;
                self.enable(backlog).await;
            }
            15 => drop(self.post("/recover", json!({"since": "2020-01-01"})).await),
            16 => {
                let from_archive = self.truth().has_archive && self.random.random_bool(0.7);
                self.repair().await;
                self.replay_dropped(from_archive, "2020-01-01").await;
            }
            17 => {
                let from_archive = self.truth().has_archive && self.random.random_bool(0.7);
                let filter = json!({"since": "2020-01-01", "contact_id": contact.to_string()});
                self.post("/replay", json!({"archive": from_archive, "filter": filter})).await;
            }
            18 => self.edit().await,
            19 => self.confirm_late().await,
            _ => self.erase(contact).await,
        }
    }

    pub async fn publish(&mut self, count: usize) -> Vec<String> {
        let mut ids = Vec::new();
        for _ in 0..count {
            let id = format!("e{}", self.contacts.len());
            let contact = self.random.random_range(0..CONTACTS);
            let event = json!({"event_type": "message.sent", "event_id": id, "contact": {"id": contact}, "text": "x".repeat(60)});
            self.site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
            self.contacts.push(contact);
            ids.push(id);
            sleep(Duration::from_millis(20)).await;
        }
        self.diary.push(format!("publish {count} from {}", ids[0]));
        for endpoint in &mut self.endpoints {
            endpoint.published.extend(ids.clone());
        }
        ids
    }

    pub fn behave(&mut self, behaviour: Behaviour) {
        self.diary.push(format!("{behaviour:?}"));
        self.site.receivers.with(&self.endpoints[self.at].endpoint, |receiver| receiver.behaviour = behaviour);
    }

    async fn pass_time(&mut self) {
        let seconds = self.one_of(&[1, 3, 10, 20, 40]);
        self.diary.push(format!("{seconds} s"));
        sleep(Duration::from_secs(seconds)).await;
    }

    /// Skips the event that has failed last, if its page offers that.
    async fn skip(&mut self) {
        let truth = self.truth();
        let Some(id) = truth.requests.last().map(|request| &request.id) else { return };
        let path = truth.page(&format!("/events/{id}/skip"));
        let page = self.site.found(&truth.page(&format!("/events/{id}"))).await;
        if !page.is_some_and(|page| page.contains(&path)) {
            return;
        }
        self.diary.push(format!("skip {id}"));
        if self.random.random_bool(0.3) {
            self.given_up.insert((self.at, id.clone()));
            let printed =
                self.site.output(&["events", "skip", "--workspace", "acme", id, "--endpoint", &truth.endpoint]).await;
            let is_listed = self
                .site
                .rows(&truth.route("/sequence"))
                .await
                .iter()
                .any(|it| id_of(it) == id && it["reason"] == "discarded");
            self.findings.expect("`events skip` does what the console offers", is_listed, || printed);
            return self.compare_with(id.clone(), false).await;
        }
        let page = self.site.found(&path).await.unwrap();
        let form = between(&page, "question\" method", "</form>").next().unwrap();
        let before = self.endpoint().await;
        let response = self.site.request("POST", &path, hidden_fields(form)).await;
        self.findings.expect("a skip that is offered works", response.status() == 303, || words(response.body()));
        self.given_up.insert((self.at, id.clone()));
        let question = words(form);
        if question.contains("behind it are sent.") || question.contains("Skip and enable") {
            let after = self.endpoint().await;
            let goes_on = after["disabled"].is_null() || after["disabled"] != before["disabled"];
            self.findings.expect("the next events follow a skip that promises it", goes_on, || question);
        }
        self.compare_with(id.clone(), false).await;
    }

    pub async fn enable(&mut self, backlog: &str) {
        if backlog == "discard" {
            let sequence = self.site.rows(&self.truth().route("/sequence")).await;
            let waiting = sequence.iter().filter(|entry| entry["state"] == "waiting");
            self.given_up.extend(waiting.map(|entry| (self.at, id_of(entry).to_owned())));
        }
        self.post("/enable", json!({"backlog": backlog})).await.unwrap();
    }

    /// Makes the receiver work, and waits until nothing is left to send.
    pub async fn repair(&mut self) {
        self.behave(Behaviour::Works);
        let backlog = self.one_of(&["deliver", "all"]);
        self.enable(backlog).await;
        self.until_idle().await;
    }

    /// Replays the dropped events of an idle endpoint whose receiver works.
    pub async fn replay_dropped(&mut self, from_archive: bool, since: &str) {
        let before = self.truth();
        let sequence = self.site.rows(&before.route("/sequence")).await;
        let mut request = json!({"archive": from_archive, "filter": {"state": "dropped", "since": since}});
        request["dry_run"] = json!(true);
        let counted = self.site.change("POST", &before.route("/replay"), request.clone()).await.unwrap();
        request["dry_run"] = json!(false);
        self.post("/replay", request).await.unwrap();
        self.until_idle().await;
        let replay = self.site.json(&before.route("/replay")).await;
        let sent = self.truth().requests.split_off(before.requests.len());
        for request in &sent {
            // The dropped list also has the dropped copies of delivered events.
            let newest = sequence.iter().filter(|entry| id_of(entry) == request.id).map(number_of).max();
            let accepted = before.accepted_as(&request.id);
            let was_missing = accepted.is_none() || !from_archive && (newest.is_none() || accepted < newest);
            self.findings.expect(ONLY_DROPPED, was_missing, || format!("{request:?}"));
        }
        let evidence =
            || format!("entry {}: counted {counted}, then {replay}, and {} arrived", self.diary.len(), sent.len());
        self.findings.expect(
            "a dry run counts what the replay sends",
            counted["matched"] == replay["resent"],
            evidence,
        );
        self.findings.expect("what a replay has resent arrives", replay["resent"] == sent.len(), evidence);
    }

    /// Presses *Resend* on a page. Returns the form that asks for confirmation.
    async fn ask_to_send(&mut self, list: &str, includes_discarded: bool) -> Option<String> {
        self.diary.push(format!("resend {list}, discarded: {includes_discarded}"));
        let truth = self.truth();
        let list = self.site.found(&truth.page(list)).await.unwrap();
        let button = between(&list, "<form class=\"send-again", "</form>").next()?;
        let mut fields = hidden_fields(button);
        if includes_discarded {
            fields = fields.replace("exclude_discarded=1", "exclude_discarded=");
        }
        let page = self.site.ask(&truth.page("/replay"), fields).await;
        let form = between(&page, "question\" method", "</form>").next();
        if let Some(named) = number_in(button) {
            let agrees = form.and_then(number_in) == Some(named);
            self.findings.expect(BUTTON_COUNT, agrees, || format!("{}: {}", words(button), words(&page)));
        }
        form.map(str::to_owned)
    }

    /// Confirms, and waits for the end of the replay. Returns the count that the form has given.
    async fn confirm(&self, form: &str) -> usize {
        assert_eq!(self.site.request("POST", &self.truth().page("/replay"), hidden_fields(form)).await.status(), 303);
        self.until_idle().await;
        number_in(form).unwrap()
    }

    /// Asks while events may wait, and confirms when they are delivered.
    async fn confirm_late(&mut self) {
        let Some(form) = self.ask_to_send("/attempts", false).await else { return };
        sleep(Duration::from_secs(1)).await;
        self.repair().await;
        let before = self.truth().requests.len();
        let count = self.confirm(&form).await;
        let sent = self.truth().requests.len() - before;
        self.findings.expect("no more is sent than was confirmed", sent <= count, || format!("{sent} for {count}"));
    }

    /// Resends the events of a page to an idle endpoint.
    pub async fn resend(&mut self, list: &str, includes_discarded: bool) {
        let before = self.truth();
        let mut discarded = self.site.rows(&before.route("/dropped")).await;
        discarded.retain(|row| row["reason"] == "discarded" && before.accepted_as(id_of(row)).is_none());
        let Some(form) = self.ask_to_send(list, includes_discarded).await else { return };
        let count = self.confirm(&form).await;
        let after = self.truth();
        let sent = after.requests.len() - before.requests.len();
        self.findings.expect(CONFIRMED_COUNT, count == sent, || format!("{sent}: {}", words(&form)));
        for row in discarded {
            let is_as_asked = after.accepted_as(id_of(&row)).is_some() == includes_discarded;
            self.findings.expect("discarded events are resent only on request", is_as_asked, || row.to_string());
        }
    }

    async fn get_everything_back(&mut self) {
        let list = self.one_of(&["", "/dropped", "/attempts"]);
        self.resend(list, false).await;
        let before = self.truth();
        self.resend("/attempts?outcome=failed", true).await;
        // Dropped copies of delivered events may stay.
        let dropped = self.site.rows(&before.route("/dropped")).await;
        let mut left = Vec::from_iter(dropped.iter().map(id_of));
        left.retain(|id| before.accepted_as(id).is_none());
        self.findings.expect("sending all again leaves no dropped event", left.is_empty(), || format!("{left:?}"));
        if self.truth().has_archive {
            let missing = self.missing(&self.truth().published);
            self.findings.expect("the archive brings back every event", missing.is_empty(), || format!("{missing:?}"));
        }
    }

    async fn edit(&mut self) {
        let url = format!("https://{}.acme.example/v{}", NAMES[self.at], self.diary.len());
        let lanes = self.one_of(&[1, 2]);
        let change = self.one_of(&[json!({"url": url, "headers": {"x-setting": "1"}}), json!({"lanes": lanes})]);
        self.diary.push(format!("edit {change}"));
        self.site.change("PATCH", &self.truth().route(""), change).await;
    }

    async fn erase(&mut self, contact: u64) {
        self.diary.push(format!("erase {contact}"));
        self.site.change("DELETE", &format!("{WORKSPACE}/contacts/{contact}/data"), json!({})).await.unwrap();
        for Truth { published, erased, .. } in &mut self.endpoints {
            erased.extend(
                published.iter().zip(&self.contacts).filter(|(_, of)| **of == contact).map(|(id, _)| id.clone()),
            );
        }
    }

    pub async fn compare(&mut self, runs_commands: bool) {
        let id = self.one_of(&self.truth().published);
        self.compare_with(id, runs_commands).await;
    }

    async fn compare_a_batch_member(&mut self) {
        let member = self.site.receivers.with(&self.truth().endpoint, |receiver| receiver.later_members.pop());
        let Some(id) = member else { return };
        let endpoint = self.endpoint().await;
        self.findings.expect(BATCHES, endpoint["batch"].is_object(), || endpoint.to_string());
        self.compare_with(id, false).await;
    }

    /// Runs the checks, and again if the service has moved on meanwhile.
    async fn compare_with(&mut self, id: String, runs_commands: bool) {
        let mut sample = vec![id, self.recent_event()];
        sample.extend(self.truth().requests.pop().map(|request| request.id));
        self.diary.push(format!("check {}", self.diary.len()));
        for _ in 0..LOOKS_MAX {
            let (truth, before) = (self.truth(), self.endpoint().await);
            sleep(Duration::from_millis(70)).await;
            let found = checks::compare(&self.site, &truth, &sample, runs_commands).await;
            if self.truth().requests.len() == truth.requests.len() && self.endpoint().await == before {
                self.findings.tested.extend(found.tested);
                for (promise, evidence) in found.broken {
                    self.findings.expect(promise, false, || format!("check {}: {evidence}", self.diary.len() - 1));
                }
                return;
            }
            sleep(Duration::from_secs(1)).await;
        }
        panic!("the service never rests: {:?}", self.diary);
    }

    pub async fn until_idle(&self) {
        self.until("/replay", |replay| replay["state"] != "running").await;
        self.until("", |endpoint| endpoint["backlog"]["events"] == 0).await;
    }

    async fn until(&self, route: &str, is_reached: impl Fn(&Value) -> bool) {
        let path = self.truth().route(route);
        for _ in 0..LOOKS_MAX {
            sleep(Duration::from_secs(1)).await;
            if is_reached(&self.site.json(&path).await) {
                return;
            }
        }
        panic!("{} stays so after {:?}", self.site.json(&path).await, self.diary);
    }

    pub async fn post(&mut self, route: &str, body: Value) -> Option<Value> {
        let response = self.site.change("POST", &self.truth().route(route), body.clone()).await;
        self.diary.push(format!("{route} {body}{}", if response.is_some() { "" } else { " is refused" }));
        response
    }

    pub async fn endpoint(&self) -> Value {
        self.site.json(&self.endpoints[self.at].route("")).await
    }

    pub fn truth(&self) -> Truth {
        let truth = self.endpoints[self.at].clone();
        Truth { requests: self.site.receivers.with(&truth.endpoint, |receiver| receiver.requests.clone()), ..truth }
    }

    /// Those of these events that were neither accepted nor erased.
    pub fn missing(&self, ids: &[String]) -> Vec<String> {
        let truth = self.truth();
        ids.iter().filter(|id| truth.accepted_as(id).is_none() && !truth.erased.contains(*id)).cloned().collect()
    }

    fn turn_to(&mut self, at: usize) {
        self.diary.push(format!("at {}", NAMES[at]));
        self.at = at;
    }

    fn recent_event(&mut self) -> String {
        format!("e{}", self.random.random_range(self.contacts.len().saturating_sub(8)..self.contacts.len()))
    }

    pub fn one_of<T: Clone>(&mut self, values: &[T]) -> T {
        values[self.random.random_range(0..values.len())].clone()
    }
}

/// What a browser would post for a form without inputs.
pub fn hidden_fields(form: &str) -> String {
    let fields = between(form, "type=\"hidden\" name=\"", "\">").map(|field| field.replace("\" value=\"", "="));
    Vec::from_iter(fields).join("&")
}
