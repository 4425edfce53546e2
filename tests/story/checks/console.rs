//! What the console's pages say, in English.

use super::{AUTOMATIC_TRY, Comparison, FrontEnds, HELD_IS_NOT_DROPPED, between, lost_in, words};

impl<F: FrontEnds> Comparison<'_, F> {
    pub async fn console(&mut self, sample: &[String]) {
        let overview = self.site.found(&self.truth.page("")).await.unwrap();
        let (shown, lost) = (lost_in(&words(&overview)), &self.endpoint["lost"]);
        let agrees = shown == lost["events"].as_u64();
        self.findings.expect("console and API count the same lost events", agrees, || format!("{shown:?}, {lost}"));
        self.latest_attempts().await;
        for id in sample {
            self.event_page(id).await;
            self.page_for_all_webhooks(id).await;
        }
        if self.truth.has_archive {
            self.events_of_the_workspace().await;
        }
    }

    async fn latest_attempts(&mut self) {
        let page = self.site.found(&self.truth.page("/attempts")).await.unwrap();
        for row in between(&page, "<th scope=\"row\">", "</tr>") {
            self.attempt_row(between(row, "<code>", "</code>").next().unwrap(), row);
        }
    }

    async fn event_page(&mut self, id: &str) {
        const PROMISE: &str = "an event's page has the true state";
        let truth = self.truth;
        let Some(page) = self.site.found(&truth.page(&format!("/events/{id}"))).await else {
            return self.expect_state(PROMISE, id, "unknown");
        };
        self.expect_state(PROMISE, id, &state_in(between(&page, "<h1", "</h1>").next().unwrap()));
        let rows = Vec::from_iter(between(&page, "<summary id=\"summary-", "</summary>"));
        for row in &rows {
            self.attempt_row(id, row);
        }
        // Rows and requests can be paired only if none is missing.
        if rows.len() != truth.requests_of(id).count() || truth.erased.contains(id) {
            return;
        }
        for (row, request) in rows.iter().map(|row| words(row)).zip(truth.requests_of(id).rev()) {
            let result =
                if request.status == 200 { "Delivered".to_owned() } else { format!("HTTP {}", request.status) };
            self.expect_of("an attempt shows the receiver's answer", id, row.starts_with(&result), &row);
            let is_called_automatic = row.contains("Automatic try");
            match request.was_disabled {
                Some(true) if request.status != 200 => self.expect_of(AUTOMATIC_TRY, id, is_called_automatic, &row),
                Some(false) => self.expect_of("no other attempt is called automatic", id, !is_called_automatic, &row),
                _ => {}
            }
        }
        for url in between(&words(&page), "POST http", " ") {
            let was_used = truth.requests_of(id).any(|request| url.ends_with(&request.path));
            self.expect_of("a request is shown with the URL that it went to", id, was_used, url);
        }
    }

    /// Checks what a row says will follow its attempt.
    fn attempt_row(&mut self, id: &str, row: &str) {
        let text = words(row);
        if self.truth.holds && self.waits(id) {
            self.expect_of(HELD_IS_NOT_DROPPED, id, !text.contains("Dropped"), &text);
        }
        if !self.waits(id) {
            let mut times = between(row, "datetime=\"", "\"").map(|time| humantime::parse_rfc3339(time).unwrap());
            let is_past = times.all(|time| time <= self.site.now());
            self.expect_of("only an event that waits has a future retry", id, is_past, &text);
        }
    }

    async fn page_for_all_webhooks(&mut self, id: &str) {
        let truth = self.truth;
        let path = format!("/console/workspaces/{}/events/{id}", truth.workspace);
        let page = self.site.found(&path).await.unwrap_or_default();
        let card = between(&page, "class=\"card recipient\"", "</div>").find(|card| card.contains(&truth.endpoint));
        let state = card.map_or("unknown".to_owned(), state_in);
        self.expect_state("the page for all webhooks has the true state", id, &state);
    }

    async fn events_of_the_workspace(&mut self) {
        let page = self.site.found(&format!("/console/workspaces/{}/events", self.truth.workspace)).await.unwrap();
        let name = self.endpoint["description"].as_str().unwrap().to_owned();
        for row in between(&page, "<th scope=\"row\">", "</tr>") {
            let id = between(row, "<code>", "</code>").next().unwrap();
            let state = between(row, "<div>", "</div>").find(|state| state.contains(&name));
            let state = state.map_or("unknown".to_owned(), state_in);
            self.expect_state("the workspace's list has the true state", id, &state);
        }
    }
}

/// The first badge in a piece of HTML, in the words of the API.
fn state_in(html: &str) -> String {
    let label = words(between(html, "class=\"state", "</span>").next().unwrap()).to_lowercase();
    if label == "result not known" {
        return "unknown".to_owned();
    }
    let is_waiting = ["queued", "waiting", "held"].iter().any(|word| label.starts_with(word));
    if is_waiting { "waiting".to_owned() } else { label }
}
