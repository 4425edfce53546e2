//! What the commands print.

use super::{Comparison, FrontEnds};

const STATES: [&str; 5] = ["delivered", "waiting", "dropped", "skipped", "unknown"];

impl<F: FrontEnds> Comparison<'_, F> {
    pub async fn commands(&mut self, id: &str) {
        let truth = self.truth;
        let shown = self.site.output(&["endpoints", "show", "--workspace", &truth.workspace, &truth.endpoint]).await;
        for (label, field) in [("waiting", "backlog"), ("dropped", "dropped"), ("lost", "lost")] {
            let line = shown.lines().find(|line| line.starts_with(label));
            let count = line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok());
            let agrees = count == self.endpoint[field]["events"].as_u64();
            let evidence = || format!("{field}: {}\n{shown}", self.endpoint[field]);
            self.findings.expect("`endpoints show` has the numbers of the API", agrees, evidence);
        }
        if !truth.has_archive {
            return;
        }
        let shown = self.site.output(&["events", "show", "--workspace", &truth.workspace, id]).await;
        let line = shown.lines().find(|line| line.contains(&truth.endpoint)).unwrap_or_default();
        let state = line.split_whitespace().find(|word| STATES.contains(word)).unwrap_or("unknown");
        self.expect_state("`events show` has the true state", id, state);

        let list = self.site.output(&["events", "list", "--workspace", &truth.workspace, "--limit", "1000"]).await;
        for id in truth.published.iter().filter(|id| truth.must_be_known(id)) {
            let line = list.lines().find(|line| line.contains(&format!(" {id} "))).unwrap_or_default();
            // A line counts the states at all endpoints.
            let is_true = match truth.accepted_as(id) {
                Some(_) => line.contains("delivered"),
                None => line.contains("waiting") || line.contains("dropped"),
            };
            self.expect_of("`events list` has the true state", id, is_true, line);
        }
    }
}
