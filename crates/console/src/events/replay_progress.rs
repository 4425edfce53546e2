//! How far the last replay of an endpoint has got. It refreshes while the replay is active.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::store::replays::{Counts, Replay, ReplayState};

use crate::layout::page::{Page, show};
use crate::texts::Text;
use crate::webhooks::questions::endpoint_path;
use crate::widgets::timestamp::Timestamp;

/// How long the result of a replay is shown.
const RESULT_SHOWN_MS: u64 = 3_600_000;

#[derive(Template)]
#[template(path = "console/events/replay_progress.html")]
pub struct ReplayProgress {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    /// `None` if the last one ended some time ago.
    replay: Option<Replay>,
    /// Whether it is inside a part of the page that refreshes anyway.
    is_in_live_part: bool,
}

/// The template escapes its values.
impl HtmlSafe for ReplayProgress {}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/replay/progress", get(refresh))
}

impl ReplayProgress {
    pub async fn find(service: &Service, page: &Page, at: &EndpointPath) -> Result<Self, Problem> {
        Ok(Self::new(service, page, at, service.find_replay(&at.workspace, &at.endpoint).await?))
    }

    pub fn new(service: &Service, page: &Page, at: &EndpointPath, last: Option<Replay>) -> Self {
        let is_recent = |replay: &Replay| {
            service.now_ms() < replay.created_ms.max(replay.progress.last_end_ms).saturating_add(RESULT_SHOWN_MS)
        };
        Self {
            page: page.clone(),
            path: format!("{}{}", page.base(), endpoint_path(at)),
            replay: last.filter(|replay| replay.is_active() || is_recent(replay)),
            is_in_live_part: false,
        }
    }

    pub fn in_live_part(self) -> Self {
        Self { is_in_live_part: true, ..self }
    }

    pub fn is_running(&self) -> bool {
        self.replay.as_ref().is_some_and(|replay| replay.state == ReplayState::Running)
    }

    fn is_active(&self) -> bool {
        self.replay.as_ref().is_some_and(Replay::is_active)
    }

    fn text(&self, replay: &Replay) -> String {
        let texts = &self.page.texts.replay;
        let text = match replay.state {
            ReplayState::Running => texts.running,
            ReplayState::Done => texts.done,
            ReplayState::Cancelled => texts.cancelled,
        };
        let counts = replay.counts();
        text(counts.delivered, counts.total())
    }

    /// What has become of the other events.
    fn others(&self, replay: &Replay) -> String {
        let texts = &self.page.texts.replay;
        let Counts { waiting, failed, unsent, unknown, .. } = replay.counts();
        let mut parts = vec![format!("{}: {waiting}", texts.waiting), format!("{}: {failed}", texts.failed)];
        for (name, count) in [(texts.unsent, unsent), (texts.unknown, unknown)] {
            if count > 0 {
                parts.push(format!("{name}: {count}"));
            }
        }
        parts.join(" · ")
    }

    /// Says why events were not sent.
    fn unsent_note(&self, replay: &Replay) -> Option<Text> {
        let texts = &self.page.texts.replay;
        match replay.state {
            _ if replay.counts().unsent == 0 => None,
            ReplayState::Cancelled => Some(texts.unsent_after_stop),
            ReplayState::Running | ReplayState::Done => Some(texts.unsent_because_gone),
        }
    }

    fn started(&self, replay: &Replay) -> Timestamp {
        Timestamp(replay.created_ms)
    }

    /// The times of which the archive may lack events.
    fn gaps(&self) -> Vec<(Timestamp, Timestamp)> {
        let gaps = self.replay.iter().flat_map(|replay| &replay.gaps);
        gaps.map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect()
    }
}

async fn refresh(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    Ok(show(&ReplayProgress::find(&service, &page, &at).await?))
}
