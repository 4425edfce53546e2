//! Erases the data of a contact, and says how much that was.
//!
//! A request takes a limited number of steps and a limited time, and its response says where the next one continues.
//! Rejected: a task in the background, because the store would have to remember the contact until it ends.
//!
//! The JSON numbers `42`, `42.0` and `4.2e1` all mean the contact `42`, and so does the text `"42"`. The text `"42.0"`
//! is another contact. A URL does not distinguish a number from a text, so `42.0` in the path erases both.
//!
//! A repeated request counts nothing twice.
//!
//! An erasure that finds nothing still applies to rejected messages, and to parts of the archive that cannot be read. Its
//! audit entry therefore has the same action, and a field that says what was found.

mod count;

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
use recadero_core::store::journal::{Erased, Marked};
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::{Replay, ReplayState};
use serde::Serialize;
use utoipa::ToSchema;

use self::count::ArchiveCount;
use super::contacts::hashes_of;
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

const WHY_NOTHING_MATCHED: &str = "A name or a phone number is not an id. The data may also have expired or been erased \
    before. An event that was published with a \
    `contact_id` belongs to that contact, and not to the `contact.id` of its body";

const WHY_HISTORY_IS_AT_RISK: &str = "too many erasures wait for the archive, which is off. Unless the operator turns it on, \
    an erasure that is requested an hour after the first refusal erases the workspace's whole archived history";

/// The field by which an audit entry says that this has happened.
const ARCHIVE_ERASED: &str = "archive_erased";

/// The field by which it says that there was no data of the contact.
pub const NOTHING_MATCHED: &str = "nothing_matched";

/// The field by which it says that none was found, and that the archive may have had some.
pub const NOT_COUNTED: &str = "not_counted";

/// What was erased.
#[derive(Serialize, ToSchema)]
pub struct ErasureReceipt {
    /// When the erasure started.
    #[schema(format = DateTime)]
    started_at: String,
    /// When it ended.
    #[schema(format = DateTime)]
    ended_at: String,
    /// Whether this request or one that it continues has found data of the contact. Null if it has found none, and the
    /// archive may have had some.
    pub matched: Option<bool>,
    /// The number of events that were waiting, also in the archive, once for each endpoint. They are not sent.
    pub waiting_events: u64,
    /// The number of payloads of delivered and skipped events.
    pub payloads: u64,
    /// The number of dropped events that could be resent.
    pub dropped_events: u64,
    /// The number of rows of attempts logs.
    pub attempts: u64,
    /// The number of events in the archive. It has most of those that the other numbers count too. Absent without an archive,
    /// and in a request with a `cursor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub archived_events: Option<u64>,
    /// Present and true if the archive may have had more events, because it has a gap or could not be read within 3 seconds.
    /// They are erased too.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub archive_uncounted: bool,
    /// When the archive's files will no longer have the data. It is hidden already. Absent without an archive.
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
    /// What the earlier requests have found.
    matched: Option<bool>,
}

impl Cursor {
    /// Reads the decoded `next_cursor` of a receipt.
    pub fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(' ');
        let endpoint = EndpointId::trusted(fields.next()?);
        let position = ErasurePosition { part: fields.next()?.parse().ok()?, after: fields.next()?.parse().ok()? };
        let spelling = fields.next().map_or(Ok(0), str::parse).ok()?;
        Some(Self { endpoint, spelling, position, matched: fields.next().and_then(|text| text.parse().ok()) })
    }

    fn encode(&self) -> String {
        let ErasurePosition { part, after } = self.position;
        let matched = self.matched.map(|matched| matched.to_string()).unwrap_or_default();
        URL_SAFE_NO_PAD.encode(format!("{} {part} {after} {} {matched}", self.endpoint, self.spelling))
    }
}

/// Erase the data of a contact
///
/// Erases what the workspace's endpoints store about a contact: waiting events, payloads, dropped events, and what
/// identifies the contact in the attempts log. It also erases the contact's events in the archive. If there is too much for one request, the response has the status 202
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

fn note(matched: Option<bool>) -> Option<String> {
    let place = match matched {
        Some(true) => return None,
        Some(false) => "",
        None => " outside the archive, whose data is erased uncounted",
    };
    Some(format!("Nothing matched{place}. {WHY_NOTHING_MATCHED}"))
}

/// The name of an endpoint in [`Erased::Attempts`].
fn listed_as(Endpoint { id, config, .. }: &Endpoint) -> EndpointId {
    if config.has_restored_id { EndpointId::trusted(format!("{id}@{}", config.created_ms)) } else { id.clone() }
}

impl Service {
    /// Erases the data of the contact with an id or a reference, in at most `steps_max` steps of the store.
    pub async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        contact: &str,
        from: Option<Cursor>,
        steps_max: usize,
    ) -> Result<ErasureReceipt, Problem> {
        let started_ms = self.now_ms();
        let contacts = hashes_of(contact);
        let mut endpoints = self.store.endpoints(workspace).await?;
        endpoints.sort_by(|one, other| one.id.cmp(&other.id));
        let mut marks = Vec::new();
        let mut archived = ArchiveCount::default();
        let counts_archive = from.is_none() && self.has_archive();
        if counts_archive {
            archived = self.count_archived(workspace, &contacts, &endpoints).await;
        }
        if from.is_none() {
            // From here on, no replay brings back what the steps erase.
            marks.extend(self.erase_archived_events(workspace, &contacts).await?);
            self.erase_rejected_messages(workspace, &contacts).await?;
        }
        let parts =
            (0..endpoints.len() * contacts.len()).map(|at| (&endpoints[at / contacts.len()], at % contacts.len()));
        let start = from.as_ref().map(|from| (&from.endpoint, from.spelling));
        let mut erased = ErasedData { waiting_events: archived.spilled, ..ErasedData::default() };
        let mut steps = 0;
        let mut stopped_at = None;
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
                    stopped_at = Some((endpoint.id.clone(), spelling, position));
                    break 'endpoints;
                }
                let key = endpoint.config.contact_key;
                let step = self.store.erase_contact(workspace, &endpoint.id, contact, key, position).await?;
                (erased, steps, next) = (erased + step.erased, steps + 1, step.next);
            }
            self.forget_replayed_contact(workspace, &endpoint.id, contact).await?;
        }
        let is_complete = stopped_at.is_none();
        if from.is_none() || is_complete {
            // This includes what was recorded during the steps.
            marks.extend(self.erase_archived_events(workspace, &contacts).await?);
            for contact in &contacts {
                let logs = endpoints.iter().map(|it| (listed_as(it), contact.keyed(it.config.contact_key)));
                marks.push(self.mark_erased(workspace, Erased::Attempts(logs.collect())).await?);
            }
        }
        let events = erased.waiting_events + erased.payloads + erased.dropped_events;
        let attempts = erased.attempts;
        let archived_events = archived.events;
        self.telemetry.emit(&TelemetryEvent::ContactErased {
            workspace,
            events,
            archived_events,
            attempts,
            is_complete,
        });

        // An archive that is off, or that this process cannot read, is erased too.
        let has_unread_archive = !self.has_archive() && marks.iter().any(|mark| *mark != Marked::Unneeded);
        let archive_uncounted = archived.is_partial || has_unread_archive;
        let archive_erased = marks.contains(&Marked::Widened);
        let matched = match &from {
            _ if events + attempts + archived_events > 0 => Some(true),
            Some(from) => from.matched,
            None if archive_uncounted => None,
            None => Some(false),
        };
        if matched != Some(true) && !archive_erased {
            let field = if matched.is_some() { NOTHING_MATCHED } else { NOT_COUNTED };
            audit::describe(|details| details.fields.push(field));
        }
        Ok(ErasureReceipt {
            note: if is_complete { note(matched) } else { None },
            started_at: rfc3339(started_ms),
            ended_at: rfc3339(self.now_ms()),
            matched,
            waiting_events: erased.waiting_events,
            payloads: erased.payloads,
            dropped_events: erased.dropped_events,
            attempts,
            archived_events: counts_archive.then_some(archived_events),
            archive_uncounted,
            archive_deadline: self.archive_deadline_ms().map(rfc3339),
            archive_erased,
            next_cursor: stopped_at
                .map(|(endpoint, spelling, position)| Cursor { endpoint, spelling, position, matched }.encode()),
        })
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
