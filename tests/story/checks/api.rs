//! What the API says.

use serde_json::Value;

use super::{Comparison, FrontEnds, Received, id_of, number_of};

impl<F: FrontEnds> Comparison<'_, F> {
    pub async fn api(&mut self, sample: &[String]) {
        self.sequence();
        self.attempts().await;
        self.dropped_list();
        for id in sample {
            self.event(id).await;
        }
        if self.truth.has_archive {
            self.event_log(sample).await;
            self.search(&sample[0]).await;
        }
    }

    fn sequence(&mut self) {
        let truth = self.truth;
        for entry in self.sequence.clone() {
            let (id, number) = (id_of(&entry), number_of(&entry));
            let requests = Vec::from_iter(truth.requests.iter().filter(|request| request.sequence == number));
            self.expect_of("a number means one event", id, requests.iter().all(|request| request.id == id), &entry);
            let is_true = requests.iter().any(|request| request.status == 200) == (entry["state"] == "delivered");
            self.expect_of("the sequence calls delivered what was accepted", id, is_true, &entry);
        }
        for id in truth.published.iter().filter(|id| truth.must_be_known(id)) {
            let is_listed = self.sequence.iter().any(|entry| id_of(entry) == id);
            self.expect_of("with an archive, the sequence has every event", id, is_listed, "nothing");
        }
        let waiting = self.sequence.iter().filter(|entry| entry["state"] == "waiting").count();
        let backlog = &self.endpoint["backlog"];
        // An erased event counts until its turn. The archive does not list it.
        let is_unlisted = |id: &&String| !self.sequence.iter().any(|entry| id_of(entry) == *id);
        let is_archived = backlog["archived"].as_u64().is_some_and(|archived| archived > 0);
        let unlisted = if is_archived { truth.erased.iter().filter(is_unlisted).count() } else { 0 };
        let is_true = (waiting..=waiting + unlisted).any(|events| backlog["events"] == events);
        self.findings.expect("the backlog is what waits", is_true, || format!("{backlog}, {waiting}"));
    }

    async fn attempts(&mut self) {
        let truth = self.truth;
        let mut unlisted = Vec::from_iter(&truth.requests);
        for row in self.site.rows(&truth.route("/attempts")).await.iter().filter(|row| row["outcome"] != "skipped") {
            let request = unlisted.iter().rposition(|request| describes(row, request)).map(|at| unlisted.remove(at));
            self.expect_of("each listed attempt was made", id_of(row), request.is_some(), row);
            if let Some(request) = request.filter(|request| request.status != 200) {
                let is_automatic = row["consequence"] == "automatic_try";
                let is_true = request.was_disabled.is_none_or(|was_disabled| was_disabled == is_automatic)
                    && (row["consequence"] != "dropped" || !truth.holds);
                self.expect_of("a failure has its true consequence", id_of(row), is_true, row);
            }
        }
        for request in unlisted {
            let may_lack = !truth.must_be_known(&request.id);
            self.expect_of("with an archive, each attempt is listed", &request.id, may_lack, "nothing");
        }
    }

    fn dropped_list(&mut self) {
        let truth = self.truth;
        let rows = self.dropped.clone();
        let summary = &self.endpoint["dropped"];
        self.findings.expect("dropped events are counted", summary["events"] == rows.len(), || summary.to_string());
        for row in &rows {
            let id = id_of(row);
            self.expect_of("an erased event cannot be resent", id, !truth.erased.contains(id), row);
            let newest = self.sequence.iter().filter(|entry| id_of(entry) == id).map(number_of).max();
            let is_missing = newest.is_none() || truth.accepted_as(id) < newest;
            self.expect_of("the dropped list has no event that has arrived since", id, is_missing, row);
        }
    }

    async fn event(&mut self, id: &str) {
        let truth = self.truth;
        let event = self.site.json(&truth.route(&format!("/events/{id}"))).await;
        if truth.erased.contains(id) {
            return self.expect_of("an erased payload is not shown", id, event["payload"].is_null(), &event);
        }
        self.expect_of("an archived event is found", id, !event.is_null() || !truth.must_be_known(id), "404");
        self.expect_state("an endpoint's event has the true state", id, event["state"].as_str().unwrap_or("unknown"));
        let has_place = event["queue"].is_object();
        let waiting = self.sequence.iter().filter(|entry| entry["state"] == "waiting");
        let archived = self.endpoint["backlog"]["archived"].as_u64().unwrap() as usize;
        let is_in_lane = waiting.rev().skip(archived).any(|entry| entry["event_id"] == id);
        self.expect_of(
            "an event has a place in the queue while it waits there",
            id,
            has_place == is_in_lane,
            has_place,
        );
        let headers = &event["headers"];
        let last = truth.requests_of(id).next_back();
        if let Some(last) = last.filter(|last| headers.is_object() && describes(&event["attempts"][0], last)) {
            let is_true = headers["x-webhook-sequence"].as_str() == Some(&last.sequence.to_string())
                && (last.has_own_header || headers["x-setting"].is_null());
            self.expect_of("the headers that are shown were sent", id, is_true, headers);
            let is_true = event["url"].as_str().is_none_or(|url| url.ends_with(&last.path));
            self.expect_of("the URL that is shown was used", id, is_true, &event["url"]);
        }
    }

    /// Each body has its event's id.
    async fn search(&mut self, id: &str) {
        let page = self.site.json(&format!("/v1/workspaces/{}/events?contains={id}", self.truth.workspace)).await;
        let found = Vec::from_iter(page["data"].as_array().unwrap().iter().map(id_of));
        let is_true = match found.is_empty() {
            true => !self.truth.must_be_known(id),
            false => found.iter().all(|other| *other == id) && !self.truth.erased.contains(id),
        };
        self.expect_of("a search of bodies finds what is kept", id, is_true, &page);
    }

    async fn event_log(&mut self, sample: &[String]) {
        let truth = self.truth;
        let path = format!("/v1/workspaces/{}/events", truth.workspace);
        let events = self.site.rows(&path).await;
        for id in &truth.published {
            let event = events.iter().find(|event| id_of(event) == id).unwrap_or(&Value::Null);
            if truth.erased.contains(id) {
                self.expect_of("the event log has no erased event", id, event.is_null(), event);
                continue;
            }
            let mut deliveries = event["deliveries"].as_array().into_iter().flatten();
            let delivery = deliveries.find(|delivery| delivery["endpoint"] == truth.endpoint);
            let state = delivery.and_then(|delivery| delivery["state"].as_str()).unwrap_or("unknown");
            self.expect_state("the event log has the true state", id, state);
            if sample.contains(id) {
                let by_id = self.site.json(&format!("{path}/{id}")).await;
                let agrees = by_id["deliveries"] == event["deliveries"];
                self.expect_of("the event log says the same by id", id, agrees, format_args!("{event} and {by_id}"));
            }
        }
    }
}

fn describes(row: &Value, request: &Received) -> bool {
    row["sequence"] == request.sequence
        && row["event_id"] == request.id
        && row["attempt"] == request.attempt
        && row["status"] == request.status
        && (row["outcome"] == "delivered") == (request.status == 200)
}
