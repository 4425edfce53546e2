//! Lists rejected messages and publishes them again, for administrators.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use recadero_core::events::message::Message;
use recadero_core::messaging::rejects::{LIST_MAX, ReplayResult, Summary, replay_all};
use recadero_core::store::erasure_times::WithoutErased;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use utoipa::ToSchema;

use crate::access::auth::Admin;
use crate::request::body::{Body, not_null};
use crate::request::page::{Page, PageParams, Params};
use crate::{Code, Problem, Service, problem};

/// How long one request replays messages. It must end well within the time limit of requests.
const REPLAY_TIME_MAX: Duration = Duration::from_secs(12);

/// A message that was rejected because it can never be delivered.
#[derive(Serialize, ToSchema)]
#[schema(as = Rejected)]
pub struct RejectedView {
    /// The id for replaying the message. Equal messages have the same id.
    pub id: String,
    /// Why the message was rejected: one of the reasons for rejected messages, or RabbitMQ's own. `erased` if its contact
    /// was erased or its workspace deleted since.
    pub reason: String,
    /// An explanation of the reason, in one line.
    pub detail: String,
    /// The routing key of the message. It should be an event type.
    pub routing_key: String,
    /// The workspace of the message. Null if it names none.
    pub workspace: Option<String>,
    /// The `message_id` of the message.
    pub message_id: Option<String>,
    /// The size of the body, in bytes.
    pub body_bytes: usize,
    /// The first KiB of the body. Empty if the reason is `erased`.
    pub body_excerpt: String,
}

impl From<Summary> for RejectedView {
    fn from(summary: Summary) -> Self {
        let Summary { id, reason, detail, routing_key, workspace, message_id, body_bytes, body_excerpt, .. } = summary;
        Self { id, reason, detail, routing_key, workspace, message_id, body_bytes, body_excerpt }
    }
}

/// The messages to replay.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Replay {
    /// The id of a message. If you leave it out, all messages are replayed.
    #[serde(default, deserialize_with = "not_null")]
    #[schema(nullable = false)]
    id: Option<String>,
}

/// The result of a replay.
#[derive(Serialize, ToSchema)]
pub struct Replayed {
    /// The number of messages that were published again.
    pub replayed: usize,
    /// The number of messages that were left out and discarded, because their contact was erased or their workspace deleted
    /// after their rejection. Absent if there were none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub erased: Option<usize>,
    /// The number of messages that are left. Repeat the request to replay them.
    pub left: usize,
}

impl Replayed {
    /// Whether no message has left the queue.
    pub fn is_empty(&self) -> bool {
        self.replayed == 0 && self.erased.is_none()
    }
}

/// List rejected messages
///
/// Lists rejected messages, oldest first. At most 1,000 can be listed: replay some of them to see the messages that
/// follow. Requires an admin token.
#[utoipa::path(
    get,
    path = "/v1/rejected",
    operation_id = "list_rejected",
    tag = "Rejected messages",
    params(
        PageParams,
    ),
    responses((status = 200, body = Page<RejectedView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    _: Admin,
    params: Params,
) -> Result<Json<Page<RejectedView>>, Problem> {
    params.allow_only(&["limit", "cursor"])?;
    let limit = params.limit()?;
    // Messages have no numbers, so the cursor is a position in the queue. New messages are added at its end.
    let skip = params.cursor(|text| text.parse().ok().filter(|skip| *skip <= LIST_MAX))?.unwrap_or(0);
    let messages = service.list_rejected(skip, limit + 1).await?;
    let next = skip + limit;
    Ok(Json(Page::of(messages, limit, |_| next.to_string(), RejectedView::from)))
}

/// Replay rejected messages
///
/// Publishes one rejected message again, or all that exist now, without the headers that say why they were rejected. A
/// message is removed from the rejected ones only after RabbitMQ has confirmed it. If it is still invalid, it is
/// rejected again. A message is discarded instead if its contact was erased or its workspace deleted after its rejection.
/// Requires an admin token.
#[utoipa::path(
    post,
    path = "/v1/rejected/replay",
    operation_id = "replay_rejected",
    tag = "Rejected messages",
    request_body = Replay,
    responses(
        (status = 200, body = Replayed),
        (status = 404, description = "`not_found`: there is no rejected message with this id",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn replay(
    State(service): State<Arc<Service>>,
    _: Admin,
    Body(replay): Body<Replay>,
) -> Result<Json<Replayed>, Problem> {
    let replayed = service.replay(replay.id.as_deref()).await?;
    if replay.id.is_some() && replayed.is_empty() {
        return Err(Problem::new(Code::NotFound, "there is no rejected message with this id"));
    }
    Ok(Json(replayed))
}

impl Service {
    /// Summarizes at most `limit` rejected messages after the first `skip`.
    pub async fn list_rejected(&self, skip: usize, limit: usize) -> Result<Vec<Summary>, Problem> {
        let sources = self.rejected_messages.sources();
        let summarize =
            |message: &Message| Summary::by_rules(message, sources, &self.event_types, self.event_bytes_max);
        let mut summaries = self.rejected_messages.summaries(skip, limit, &summarize).await?;
        self.erasure_times().hide_erased(&mut summaries).await?;
        Ok(summaries)
    }

    /// Publishes one rejected message again, or all that exist now.
    pub async fn replay(&self, id: Option<&str>) -> Result<Replayed, Problem> {
        let messages = &*self.rejected_messages;
        let filter = WithoutErased { times: self.erasure_times(), sources: messages.sources() };
        let begun = Instant::now();
        let result = match id {
            Some(_) => ReplayResult { remaining: 0, ..messages.replay(&self.exchange, id, 1, &filter).await? },
            None => replay_all(messages, &self.exchange, &filter, || begun.elapsed() < REPLAY_TIME_MAX).await?,
        };
        let erased = (result.erased > 0).then_some(result.erased);
        Ok(Replayed { replayed: result.count, erased, left: result.remaining })
    }
}
