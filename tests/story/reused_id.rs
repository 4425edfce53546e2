//! Several events get the same id. Only the `edition` in their bodies tells them apart.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::checks::{FrontEnds, id_of};
use crate::owner::{ONLY_DROPPED, Owner, WORKSPACE};
use crate::receivers::Behaviour;

pub const LATEST_EDITION: &str = "a reused id shows the state and the payload of its latest event";
pub const DEDUPE_WINDOW: &str = "10s";

const ID: &str = "reused";
const EDITIONS: u64 = 3;
/// After this time, an id is no longer remembered.
const FORGETTING_TIME: Duration = Duration::from_secs(40);

impl Owner {
    /// Each edition is delivered or dropped, and so are the copies that the owner then asks for.
    pub async fn reuse_an_id(&mut self) {
        sleep(Duration::from_secs(1)).await;
        let since = humantime::format_rfc3339_millis(self.site.now()).to_string();
        for edition in 1..=EDITIONS {
            self.choose_a_fate();
            self.diary.push(format!("edition {edition}"));
            let event = json!({"event_type": "message.sent", "event_id": ID, "edition": edition});
            self.site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
            self.settle_and_compare(edition).await;
            for _ in 0..2 {
                self.choose_a_fate();
                self.send_an_edition_again(edition, &since).await;
            }
            sleep(FORGETTING_TIME).await;
        }
    }

    fn choose_a_fate(&mut self) {
        let behaviour = self.one_of(&[Behaviour::Works, Behaviour::Answers(422)]);
        self.behave(behaviour);
    }

    async fn send_an_edition_again(&mut self, latest: u64, since: &str) {
        let before = self.editions();
        let was_listed = self.site.rows(&self.truth().route("/dropped")).await.iter().any(|it| id_of(it) == ID);
        let from_archive = self.truth().has_archive && self.one_of(&[true, false]);
        let state = self.one_of(&[None, Some("dropped"), Some("delivered")]);
        if state.is_some() {
            self.post("/replay", json!({"archive": from_archive, "filter": {"since": since, "state": state}})).await;
        } else {
            self.post(&format!("/events/{ID}/resend"), json!({})).await;
        }
        self.settle_and_compare(latest).await;
        for (edition, _) in self.editions().split_off(before.len()) {
            let had_arrived = before.contains(&(edition, 200));
            let (promise, is_kept) = match state {
                None => ("a resend by id sends the latest event", edition == latest),
                // The dropped list also has the dropped copies of delivered events.
                Some("dropped") => (ONLY_DROPPED, !had_arrived || !from_archive && was_listed),
                Some(_) => ("a replay of delivered events sends no other", had_arrived),
            };
            self.findings.expect(promise, is_kept, || format!("edition {edition} after {before:?}"));
        }
    }

    /// Discards what the receiver refuses, and checks what is then said.
    async fn settle_and_compare(&mut self, latest: u64) {
        sleep(Duration::from_secs(5)).await;
        self.post("/replay/cancel", json!({})).await;
        self.post("/disable", json!({})).await;
        self.enable("discard").await;
        let truth = self.truth();
        let received = self.editions();
        let state_of = |edition: u64| if received.contains(&(edition, 200)) { "delivered" } else { "dropped" };

        let shown = self.site.json(&truth.route(&format!("/events/{ID}"))).await;
        let (state, edition) = (&shown["state"], &shown["payload"]["edition"]);
        let may_be_unknown = |value: &Value| value.is_null() && !truth.has_archive;
        let is_true =
            (state == state_of(latest) || may_be_unknown(state)) && (edition == latest || may_be_unknown(edition));
        self.findings.expect(LATEST_EDITION, is_true, || format!("{state}, edition {edition} after {received:?}"));
        if !truth.has_archive {
            return;
        }
        let mut listed = Vec::new();
        for event in self.site.rows(&format!("{WORKSPACE}/events")).await.iter().rev().filter(|it| id_of(it) == ID) {
            let deliveries = event["deliveries"].as_array().unwrap().iter();
            listed.extend(deliveries.filter(|it| it["endpoint"] == truth.endpoint).map(|it| it["state"].clone()));
        }
        let is_true = listed == Vec::from_iter((1..=latest).map(state_of));
        self.findings.expect("the event log tells events with one id apart", is_true, || {
            format!("{listed:?} after {received:?}")
        });
    }

    fn editions(&self) -> Vec<(u64, u16)> {
        self.site.receivers.with(&self.truth().endpoint, |receiver| receiver.editions.clone())
    }
}
