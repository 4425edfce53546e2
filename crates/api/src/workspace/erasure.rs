//! Erases the data of a contact, and says how much that was.
//!
//! A request takes a limited number of steps and a limited time, and its response says where the next one continues.
//! Rejected: a task in the background, because the store would have to remember the contact until it ends.
//!
//! The JSON numbers `42`, `42.0` and `4.2e1` all mean the contact `42`, and so does the text `"42"`. The text `"42.0"`
//! is another contact. A URL does not distinguish a number from a text, so `42.0` in the path erases both.
//!
//! The receipt does not count archived data, and a repeated request counts nothing twice.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_core::flow::rate_limiter::Rate;
use recadero_core::ids::{ContactHash, EndpointId, WorkspaceId, fnv1a};
use recadero_core::observe::telemetry::{ArchiveWork, TelemetryEvent};
use recadero_core::process::clock::{millis, rfc3339};
use recadero_core::store::Store;
use recadero_core::store::archive::ERASURE_DEADLINE;
use recadero_core::store::erasure::{ErasedData, ErasurePosition};
use recadero_core::store::erasure_times::ErasureTimes;
use recadero_core::store::event_log::EventQuery;
use recadero_core::store::journal::{Erased, Marked};
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use serde::Serialize;
use utoipa::ToSchema;

use crate::request::page::Params;
use crate::request::path::ContactPath;
use crate::serve::admit::{begin_scan, scan_time_left};
use crate::{Code, Problem, Service, audit};

/// The number of steps that a request may take. An endpoint with little data takes one.
pub const STEPS_MAX: usize = 1_000;

/// How often the filter of a replay is changed if the replay progresses at the same time.
const UPDATE_ATTEMPTS_MAX: usize = 8;

/// How many erased contacts of a workspace a process records one by one: 10,000 at once, and then one a minute. Each record
/// takes memory in the store for months. The units are seconds.
pub(crate) const RECORDED_CONTACTS: Rate = Rate { per_second: 1, burst: 10_000 * RECORDED_CONTACT_UNITS };
const RECORDED_CONTACT_UNITS: u32 = 60;

/// How long an erasure waits to learn whether the archive has the contact.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(3);

const WHY_NOTHING_MATCHED: &str = "The data may have expired or been erased before. An event that was published with a \
    `contact_id` belongs to that contact, and not to the `contact.id` of its body";

const WHY_HISTORY_IS_AT_RISK: &str = "too many erasures wait for the archive, which is off. Unless the operator turns it on, \
    an erasure that is requested an hour after the first refusal erases the workspace's whole archived history";

/// The field by which an audit entry says that this has happened.
const ARCHIVE_ERASED: &str = "archive_erased";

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
    /// When the archive's files will no longer have the data. It is hidden already, and not counted above. Absent without
    /// an archive.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    archive_deadline: Option<String>,
    /// Present and true if the workspace's whole archived history was erased, because too many erasures waited for an archive
    /// that is off.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub archive_erased: bool,
    /// The `cursor` of the request that continues the erasure. Null if it is complete.
    pub next_cursor: Option<String>,
    /// Present if the erasure has counted nothing. It says why that can be.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub note: Option<String>,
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

/// The name of an endpoint in [`Erased::Attempts`].
fn listed_as(Endpoint { id, config, .. }: &Endpoint) -> EndpointId {
    if config.has_restored_id { EndpointId::trusted(format!("{id}@{}", config.created_ms)) } else { id.clone() }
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
        let mut marks = Vec::new();
        if from.is_none() {
            // From here on, no replay brings back what the steps erase.
            marks.extend(self.erase_archived_events(workspace, &contacts).await?);
            self.erase_rejected_messages(workspace, &contacts).await?;
        }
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
                let time_left = if position == ErasurePosition::default() { scan_time_left() } else { begin_scan() };
                if steps == steps_max || steps > 0 && time_left.is_zero() {
                    next_cursor = Some(Cursor { endpoint: endpoint.id.clone(), spelling, position }.encode());
                    break 'endpoints;
                }
                let key = endpoint.config.contact_key;
                let step = self.store.erase_contact(workspace, &endpoint.id, contact, key, position).await?;
                (erased, steps, next) = (erased + step.erased, steps + 1, step.next);
            }
            self.forget_replayed_contact(workspace, &endpoint.id, contact).await?;
        }
        if from.is_none() || next_cursor.is_none() {
            // This includes what was recorded during the steps.
            marks.extend(self.erase_archived_events(workspace, &contacts).await?);
            for contact in &contacts {
                let logs = endpoints.iter().map(|it| (listed_as(it), contact.keyed(it.config.contact_key)));
                marks.push(self.mark_erased(workspace, Erased::Attempts(logs.collect())).await?);
            }
        }
        let events = erased.waiting_events + erased.payloads + erased.dropped_events;
        let (attempts, is_complete) = (erased.attempts, next_cursor.is_none());
        self.telemetry.emit(&TelemetryEvent::ContactErased { workspace, events, attempts, is_complete });
        let has_counted_nothing = from.is_none() && is_complete && events + attempts == 0;
        let place = if marks.iter().any(|mark| *mark != Marked::Unneeded) {
            " outside the archive, whose data is erased uncounted"
        } else {
            ""
        };
        Ok(ErasureReceipt {
            note: has_counted_nothing.then(|| format!("Nothing matched{place}. {WHY_NOTHING_MATCHED}")),
            started_at: rfc3339(started_ms),
            ended_at: rfc3339(self.now_ms()),
            waiting_events: erased.waiting_events,
            payloads: erased.payloads,
            dropped_events: erased.dropped_events,
            attempts: erased.attempts,
            archive_deadline: self.archive_deadline_ms().map(rfc3339),
            archive_erased: marks.contains(&Marked::Widened),
            next_cursor,
        })
    }

    /// Whether a contact has events that the receipt of its erasure would not count. `None` if that is not known.
    ///
    /// The API does not ask this, so that thousands of erasures neither read the storage nor wait for it.
    pub async fn has_uncounted_events(&self, workspace: &WorkspaceId, contact: &str) -> Option<bool> {
        if self.store.journal().is_none() {
            return Some(false);
        }
        for contact in ContactHash::of_typed(contact) {
            let query = EventQuery { contact: Some(contact), limit: 1, ..EventQuery::default() };
            let page =
                tokio::time::timeout(LOOKUP_TIME_MAX, self.workspace_events(workspace, &query)).await.ok()?.ok()?;
            if !page.rows.is_empty() {
                return Some(true);
            }
            if page.has_more() || page.missing.is_incomplete() {
                return None;
            }
        }
        Some(false)
    }

    /// When the archive's files will no longer have what is erased now. `None` without an archive.
    pub fn archive_deadline_ms(&self) -> Option<u64> {
        self.store.journal().map(|_| self.now_ms() + millis(ERASURE_DEADLINE))
    }

    /// Hides something in the archive, and has it removed from the files. A refusal is an error.
    pub(crate) async fn mark_erased(&self, workspace: &WorkspaceId, subject: Erased) -> Result<Marked, Problem> {
        let marked = self.store.mark_erased(workspace, &subject).await?;
        if marked == Marked::Widened {
            audit::describe(|details| details.fields.push(ARCHIVE_ERASED));
        }
        match marked {
            Marked::Recorded | Marked::Widened => {
                // It covers its whole millisecond, and must not cover what the caller publishes next.
                tokio::time::sleep(Duration::from_millis(1)).await;
                Ok(marked)
            }
            Marked::Unneeded => Ok(marked),
            Marked::Refused if self.store.journal().is_none() => {
                let detail = format!("workspace {workspace}: {WHY_HISTORY_IS_AT_RISK}");
                self.telemetry.emit(&TelemetryEvent::ArchiveFailed { work: ArchiveWork::Clean, detail: &detail });
                Err(Problem::new(Code::RateLimited, detail).retry_after(Duration::from_secs(2)))
            }
            Marked::Refused => {
                let detail = "too many erasures of this workspace wait for the archive; repeat the request later";
                Err(Problem::new(Code::RateLimited, detail).retry_after(Duration::from_secs(2)))
            }
        }
    }

    pub(crate) fn erasure_times(&self) -> ErasureTimes<'_, dyn Store> {
        ErasureTimes { store: &*self.store, now_ms: self.now_ms() }
    }

    /// Keeps the contacts' rejected messages from being replayed. Beyond [`RECORDED_CONTACTS`], that applies to all rejected
    /// messages of the workspace: an erasure is neither refused nor incomplete, and no other workspace pays for it.
    async fn erase_rejected_messages(&self, workspace: &WorkspaceId, contacts: &[ContactHash]) -> Result<(), Problem> {
        let limiter = &self.limiters.recorded_contacts;
        for contact in contacts {
            match limiter.try_consume(workspace.clone(), RECORDED_CONTACT_UNITS, self.clock.monotonic()) {
                Ok(()) => self.erasure_times().record_contact(workspace, *contact).await?,
                Err(_) => self.erasure_times().record_workspace(workspace).await?,
            }
        }
        Ok(())
    }

    async fn erase_archived_events(
        &self,
        workspace: &WorkspaceId,
        contacts: &[ContactHash],
    ) -> Result<Vec<Marked>, Problem> {
        // Readers hash each event once for each key, so a workspace always has the same. It is no secret: the erasure has it.
        let key = fnv1a(workspace.as_str().as_bytes());
        let mut marks = Vec::new();
        for contact in contacts {
            marks.push(self.mark_erased(workspace, Erased::Events { key, contact: contact.keyed(key) }).await?);
        }
        Ok(marks)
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
            let changed = Replay { version: replay.version + 1, state, selection: Default::default(), ..replay };
            if self.store.put_replay(workspace, endpoint, &changed).await? {
                break;
            }
        }
        Ok(())
    }
}
