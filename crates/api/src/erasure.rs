//! Erases the data of a contact, and says how much that was.
//!
//! A request takes a limited number of steps, and its response says where the next one continues. Rejected: a task in the
//! background, because the store would have to remember the contact until it ends.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_core::clock::rfc3339;
use recadero_core::decide::ids::{ContactHash, EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::erasure::{ErasedData, ErasurePosition};
use recadero_core::store::replays::{Replay, ReplayState};
use serde::Serialize;
use utoipa::ToSchema;

use crate::page::Params;
use crate::path::ContactPath;
use crate::{Problem, Service};

/// The number of steps that a request may take. An endpoint with little data takes one.
pub const STEPS_MAX: usize = 1_000;

/// How often the filter of a replay is changed if the replay progresses at the same time.
const UPDATE_ATTEMPTS_MAX: usize = 8;

/// What was erased.
#[derive(Serialize, ToSchema)]
pub struct ErasureReceipt {
    /// When the erasure started.
    #[schema(format = DateTime)]
    started_at: String,
    /// When it ended.
    #[schema(format = DateTime)]
    ended_at: String,
    /// The number of events that were waiting. They are skipped with the reason `erased`.
    pub waiting_events: u64,
    /// The number of payloads of delivered and skipped events.
    pub payloads: u64,
    /// The number of dropped events that could be resent.
    pub dropped_events: u64,
    /// The number of rows of attempts logs.
    pub attempts: u64,
    /// The `cursor` of the request that continues the erasure. Null if it is complete.
    pub next_cursor: Option<String>,
}

/// Where an erasure continues.
pub struct Cursor {
    endpoint: EndpointId,
    /// Which of the contacts that the id can mean.
    spelling: usize,
    position: ErasurePosition,
}

impl Cursor {
    /// Reads the decoded `next_cursor` of a receipt.
    pub fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(' ');
        let endpoint = EndpointId::trusted(fields.next()?);
        let position = ErasurePosition { part: fields.next()?.parse().ok()?, after: fields.next()?.parse().ok()? };
        Some(Self { endpoint, spelling: fields.next().map_or(Ok(0), str::parse).ok()?, position })
    }

    fn encode(&self) -> String {
        let ErasurePosition { part, after } = self.position;
        URL_SAFE_NO_PAD.encode(format!("{} {part} {after} {}", self.endpoint, self.spelling))
    }
}

/// Erase the data of a contact
///
/// Erases what the workspace's endpoints store about a contact: waiting events, payloads, dropped events, and what
/// identifies the contact in the attempts log. If there is too much for one request, the response has the status 202
/// and a `next_cursor`. The request can be repeated.
#[utoipa::path(
    delete,
    path = "/v1/workspaces/{workspace}/contacts/{contact}/data",
    operation_id = "erase_contact",
    tag = "Workspaces",
    params(
        ContactPath,
        ("cursor" = Option<String>, Query, nullable = false, description = "The `next_cursor` of the previous request."),
    ),
    responses(
        (status = 200, body = ErasureReceipt, description = "The erasure is complete."),
        (status = 202, body = ErasureReceipt, description = "More data remains. Continue with `next_cursor`."),
    ),
)]
pub async fn erase_contact(
    State(service): State<Arc<Service>>,
    at: ContactPath,
    params: Params,
) -> Result<(StatusCode, Json<ErasureReceipt>), Problem> {
    params.allow_only(&["cursor"])?;
    let receipt = service.erase_contact(&at.workspace, &at.contact, params.cursor(Cursor::parse)?, STEPS_MAX).await?;
    let status = if receipt.next_cursor.is_none() { StatusCode::OK } else { StatusCode::ACCEPTED };
    Ok((status, Json(receipt)))
}

impl Service {
    /// Erases the data of a contact in the endpoints of a workspace, in at most `steps_max` steps of the store.
    pub async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        contact: &str,
        from: Option<Cursor>,
        steps_max: usize,
    ) -> Result<ErasureReceipt, Problem> {
        let started_ms = self.now_ms();
        let contacts = ContactHash::of_typed(contact);
        let mut endpoints = self.store.endpoints(workspace).await?;
        endpoints.sort_by(|one, other| one.id.cmp(&other.id));
        let parts =
            (0..endpoints.len() * contacts.len()).map(|at| (&endpoints[at / contacts.len()], at % contacts.len()));
        let start = from.as_ref().map(|from| (&from.endpoint, from.spelling));
        let (mut erased, mut steps, mut next_cursor) = (ErasedData::default(), 0, None);
        'endpoints: for (endpoint, spelling) in parts {
            let (contact, part) = (contacts[spelling], Some((&endpoint.id, spelling)));
            if part < start {
                continue;
            }
            let started = from.as_ref().filter(|_| part == start);
            let mut next = Some(started.map(|from| from.position).unwrap_or_default());
            while let Some(position) = next {
                if steps == steps_max {
                    next_cursor = Some(Cursor { endpoint: endpoint.id.clone(), spelling, position }.encode());
                    break 'endpoints;
                }
                let key = endpoint.config.contact_key;
                let step = self.store.erase_contact(workspace, &endpoint.id, contact, key, position).await?;
                (erased, steps, next) = (erased + step.erased, steps + 1, step.next);
            }
            self.forget_replayed_contact(workspace, &endpoint.id, contact).await?;
        }
        let events = erased.waiting_events + erased.payloads + erased.dropped_events;
        let (attempts, is_complete) = (erased.attempts, next_cursor.is_none());
        self.telemetry.emit(&TelemetryEvent::ContactErased { workspace, events, attempts, is_complete });
        Ok(ErasureReceipt {
            started_at: rfc3339(started_ms),
            ended_at: rfc3339(self.now_ms()),
            waiting_events: erased.waiting_events,
            payloads: erased.payloads,
            dropped_events: erased.dropped_events,
            attempts: erased.attempts,
            next_cursor,
        })
    }

    /// Removes the contact from the filter of the endpoint's last replay. None of its events are left to resend.
    async fn forget_replayed_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<(), Problem> {
        for _ in 0..UPDATE_ATTEMPTS_MAX {
            let replay = self.store.replay(workspace, endpoint).await?;
            let Some(mut replay) = replay.filter(|replay| replay.filter.contact == Some(contact)) else { break };
            replay.filter.contact = None;
            let state = if replay.state == ReplayState::Running { ReplayState::Done } else { replay.state };
            let changed = Replay { version: replay.version + 1, state, ..replay };
            if self.store.put_replay(workspace, endpoint, &changed).await? {
                break;
            }
        }
        Ok(())
    }
}
