//! Writes telemetry events to the log. Each line has a short message and fields for queries.
//!
//! Every line about an event has the fields `workspace`, `endpoint`, `event_id` and `trace_id`, as far as they are known.
//!
//! Invariant: no line contains a payload, an endpoint's URL or a secret.
//!
//! Levels:
//!
//! - `error`: something is lost for good, without a user's request.
//! - `warn`: an operator should have a look.
//! - `info`: user actions, failures and changes of state. The number of lines does not grow with normal traffic.
//! - `debug` and `trace`: what happens to every event.

mod filter;
mod line_limiter;
mod visible;

use std::collections::BTreeSet;

use parking_lot::Mutex;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::events::event::ID_CONFLICT_ADVICE;
use recadero_core::events::trace::Traceparent;
use recadero_core::ids::{EndpointId, EventType, Partition};
use recadero_core::observe::telemetry::{IntakeStop, NoticeOutcome, Sink, TelemetryEvent};
use recadero_core::process::clock::{micros, millis};
use recadero_core::reporting::notice::{DisableReason, DropReason};
use recadero_core::store::StoreError;
use recadero_core::store::damage::StorePart;
use recadero_core::store::format::FORMAT_NEWEST;
use recadero_core::store::identity::NO_WORKSPACES;
use tracing::{debug, error, info, trace, warn};
use tracing_subscriber::Layer as _;
use tracing_subscriber::filter::ParseError;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::{SubscriberInitExt as _, TryInitError};

pub use self::filter::check_filter;
use self::filter::parse_filter;
use self::line_limiter::LineLimiter;
use self::visible::EscapeInvisible;

/// The settings of the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Log {
    /// A valid filter, see [`check_filter`].
    pub filter: String,
    /// The format of log lines.
    pub format: LogFormat,
}

/// The format of log lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogFormat {
    /// One JSON object per line.
    Json,
    /// Text for people.
    Text,
}

/// Why logging could not be initialised.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The filter is invalid.
    #[error("invalid log filter: {0}")]
    InvalidFilter(#[from] ParseError),
    /// Logging was initialised before.
    #[error("logging is already initialised: {0}")]
    AlreadyInitialised(#[from] TryInitError),
}

/// Initialises logging to stderr for the whole process. Standard output is reserved for the results of commands.
pub fn init(log: &Log) -> Result<(), LogError> {
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(|| EscapeInvisible(std::io::stderr()))
        .with_ansi(anstream::AutoStream::choice(&std::io::stderr()) != anstream::ColorChoice::Never);
    let lines = match log.format {
        LogFormat::Json => lines.json().flatten_event(true).with_current_span(false).with_span_list(false).boxed(),
        LogFormat::Text => lines.boxed(),
    };
    Ok(tracing_subscriber::registry().with(parse_filter(&log.filter)?).with(lines).try_init()?)
}

/// Maximum number of distinct causes that are logged per outage.
const CAUSES_MAX: usize = 32;

/// Writes telemetry events to the log. During an outage of a server, each distinct cause is logged once.
#[derive(Default, Debug)]
pub struct LogSink {
    broker: LoggedCauses,
    store: LoggedCauses,
    rejects: LoggedCauses,
    drops: LineLimiter<(EndpointId, DropReason)>,
    schemas: LineLimiter<EventType>,
    priorities: LineLimiter<EventType>,
    id_conflicts: LineLimiter<EventType>,
    unknown_rows: LineLimiter<&'static str>,
    damaged: LineLimiter<StorePart>,
    unreachable: LineLimiter<()>,
    /// By whether the step was ahead.
    clock_steps: LineLimiter<bool>,
    shortened_waits: LineLimiter<()>,
    history_cuts: LineLimiter<()>,
    evicted_drops: LineLimiter<EndpointId>,
    archive_losses: LineLimiter<()>,
    archive_failures: LineLimiter<&'static str>,
}

/// The causes that were logged since a server was last available.
#[derive(Default, Debug)]
struct LoggedCauses(Mutex<BTreeSet<String>>);

impl LoggedCauses {
    /// Adds a cause, and returns whether it must be logged.
    fn insert(&self, cause: Option<&str>) -> bool {
        let mut causes = self.0.lock();
        causes.len() < CAUSES_MAX && causes.insert(cause.unwrap_or_default().to_owned())
    }

    fn clear(&self) {
        self.0.lock().clear();
    }
}

impl Sink for LogSink {
    fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Routed { event_type, workspace, event_id, lanes, traceparent } => {
                let trace_id = trace_id(*traceparent);
                debug!(%workspace, %event_id, trace_id, %event_type, lanes, "event routed");
            }
            TelemetryEvent::Duplicate { workspace, event_id, traceparent } => {
                let trace_id = trace_id(*traceparent);
                debug!(%workspace, %event_id, trace_id, "duplicate event ignored");
            }
            TelemetryEvent::IdConflict { event } => {
                let Some(count) = self.id_conflicts.record(event.event_type.clone(), 1) else { return };
                warn!(
                    workspace = %event.workspace,
                    event_id = %event.id,
                    trace_id = trace_id(event.traceparent.as_deref()),
                    event_type = %event.event_type,
                    count,
                    "event discarded, because an earlier one had its id and other content; {ID_CONFLICT_ADVICE}"
                );
            }
            TelemetryEvent::IgnoredType { .. } => {}
            TelemetryEvent::Unmatched { workspace, event_id, traceparent } => {
                trace!(%workspace, %event_id, trace_id = trace_id(*traceparent), "event without subscribed endpoints");
            }
            TelemetryEvent::OfDeletedWorkspace { event } => {
                debug!(
                    workspace = %event.workspace,
                    event_id = %event.id,
                    trace_id = trace_id(event.traceparent.as_deref()),
                    "event of a deleted workspace discarded"
                );
            }
            TelemetryEvent::Ignored { detail } => {
                debug!(detail, "event of an unknown type ignored");
            }
            TelemetryEvent::Filtered { event_type, endpoints } => {
                trace!(%event_type, endpoints, "event does not fulfil the conditions of endpoints");
            }
            TelemetryEvent::Rejected { workspace, event_id, traceparent, reason, detail } => {
                warn!(workspace, event_id, trace_id = trace_id(*traceparent), reason, detail, "message rejected");
            }
            TelemetryEvent::RejectsHeld { detail: None, .. } => {
                self.rejects.clear();
                info!("publishing to recadero.rejected resumed");
            }
            TelemetryEvent::RejectsHeld { count, detail } => {
                if self.rejects.insert(*detail) {
                    warn!(held = count, detail, "cannot publish to recadero.rejected; rejected messages are held");
                }
            }
            TelemetryEvent::Attempted { outcome: Outcome::Delivered, .. } => log_delivery(event),
            TelemetryEvent::Attempted { .. } => log_failure(event),
            TelemetryEvent::BatchSent { split: None, .. } => {}
            TelemetryEvent::BatchSent { lane, batch, event_id, split: Some(reason), status } => info!(
                workspace = %lane.workspace,
                endpoint = %lane.endpoint,
                %event_id,
                %lane,
                batch = %batch.id,
                events = batch.events,
                %reason,
                status,
                "batch split"
            ),
            TelemetryEvent::Postponed { lane, event_id, traceparent, shortage } => debug!(
                workspace = %lane.workspace,
                endpoint = %lane.endpoint,
                %event_id,
                trace_id = trace_id(*traceparent),
                %lane,
                shortage = shortage.as_str(),
                "attempt postponed"
            ),
            TelemetryEvent::Skipped { lane, event_id, event_type, traceparent, reason } => debug!(
                workspace = %lane.workspace,
                endpoint = %lane.endpoint,
                %event_id,
                trace_id = trace_id(*traceparent),
                %lane,
                %event_type,
                reason = reason.as_str(),
                "event skipped"
            ),
            TelemetryEvent::Dropped { .. } => self.log_drop(event),
            TelemetryEvent::Disabled { workspace, endpoint, reason: DisableReason::Manual } => {
                info!(%workspace, %endpoint, reason = "manual", "endpoint disabled");
            }
            TelemetryEvent::Disabled { workspace, endpoint, reason } => {
                warn!(%workspace, %endpoint, reason = reason.as_str(), "endpoint disabled");
            }
            TelemetryEvent::Enabled { workspace, endpoint, reason } => {
                info!(%workspace, %endpoint, reason = reason.as_str(), "endpoint enabled");
            }
            TelemetryEvent::Restored { workspace, endpoint, count, left, gone } => {
                info!(%workspace, %endpoint, count, left, gone, "events restored");
            }
            TelemetryEvent::HandedOver { workspace, endpoint, count } => {
                info!(%workspace, %endpoint, count, "events removed: another sender has delivered them");
            }
            TelemetryEvent::Resent { workspace, endpoint, count, event_id } => {
                let event_id = event_id.map(|id| id.as_str());
                info!(%workspace, %endpoint, event_id, count, "events resent");
            }
            TelemetryEvent::ContactErased { workspace, events, archived_events, attempts, is_complete } => {
                info!(%workspace, events, archived_events, attempts, is_complete, "erasure of a contact");
            }
            TelemetryEvent::LeaseLost { lane, event_id, traceparent } => warn!(
                workspace = %lane.workspace,
                endpoint = %lane.endpoint,
                %event_id,
                trace_id = trace_id(*traceparent),
                %lane,
                "lease lost before the outcome was recorded; the attempt may be repeated"
            ),
            TelemetryEvent::Notice { id, workspace, endpoint, channel, outcome, detail } => match outcome {
                NoticeOutcome::Sent => debug!(%workspace, %endpoint, notice = id, %channel, "notice sent"),
                NoticeOutcome::GivenUp => {
                    error!(%workspace, %endpoint, notice = id, %channel, detail, "notice abandoned");
                }
                NoticeOutcome::Failed => {
                    warn!(%workspace, %endpoint, notice = id, %channel, detail, "cannot send notice; it will be retried");
                }
            },
            TelemetryEvent::Broker { connected: true, .. } => {
                self.broker.clear();
                info!("RabbitMQ connected");
            }
            TelemetryEvent::Broker { connected: false, detail } => {
                if self.broker.insert(*detail) {
                    warn!(detail, "RabbitMQ unavailable; events stay in its queues");
                }
            }
            TelemetryEvent::Intake { is_running: true, .. } => info!("intake running"),
            TelemetryEvent::Intake { is_running: false, reason, detail } => {
                let reason = reason.map(IntakeStop::as_str);
                warn!(reason, detail, "intake paused; events stay in RabbitMQ");
            }
            TelemetryEvent::Store { connected: true, .. } => {
                self.store.clear();
                info!("Redis connected");
            }
            TelemetryEvent::Store { connected: false, detail } => {
                if self.store.insert(*detail) {
                    warn!(detail, "Redis unavailable; events stay in RabbitMQ");
                }
            }
            TelemetryEvent::SchemaMismatch { event, rule } => {
                let Some(count) = self.schemas.record(event.event_type.clone(), 1) else { return };
                warn!(
                    workspace = %event.workspace,
                    event_id = %event.id,
                    trace_id = trace_id(event.traceparent.as_deref()),
                    event_type = %event.event_type,
                    rule,
                    count,
                    "event does not match the schema of its type; it is delivered"
                );
            }
            TelemetryEvent::Prioritized { event, priority } => {
                let Some(count) = self.priorities.record(event.event_type.clone(), 1) else { return };
                warn!(
                    workspace = %event.workspace,
                    event_id = %event.id,
                    trace_id = trace_id(event.traceparent.as_deref()),
                    event_type = %event.event_type,
                    priority,
                    count,
                    "event has a priority; RabbitMQ 4 may have delivered it out of order"
                );
            }
            TelemetryEvent::Expired { count } => {
                warn!(count, "events expired in RabbitMQ; they are in recadero.rejected")
            }
            TelemetryEvent::TopologyRestored { entity } => {
                warn!(entity, "topology restored; events published while it was missing may be lost");
            }
            TelemetryEvent::Topology { missing: None } => info!("topology complete"),
            TelemetryEvent::Topology { missing: detail } => warn!(detail, "topology incomplete; events may be lost"),
            TelemetryEvent::Durability { gap, is_open: true, detail } => {
                warn!(reason = gap.as_str(), detail, "not waiting for a replica of Redis; a failover can lose events");
            }
            TelemetryEvent::Durability { gap, is_open: false, detail } => {
                info!(reason = gap.as_str(), detail, "waiting for all replicas of Redis again");
            }
            TelemetryEvent::Format { format, pending } => {
                info!(format, newest = FORMAT_NEWEST, pending = pending.map(|step| step.advice()), "store format");
            }
            TelemetryEvent::DataLost { loss: Some((Partition(partition), detail)) } => error!(
                partition,
                detail, "Redis has lost its data; bring it back, or run `recadero adopt`. Events stay in RabbitMQ"
            ),
            TelemetryEvent::WritesLost { seconds, jumping_partitions } => warn!(
                seconds,
                jumping_partitions,
                "Redis lacks its last writes: a replica has taken over, or it has crashed; recent revocations and erasures may be undone"
            ),
            TelemetryEvent::DataLost { loss: None } => info!("Redis has its data again, or other data was adopted"),
            TelemetryEvent::Census { .. } => {}
            TelemetryEvent::UnknownRows { list, count } => {
                let Some(count) = self.unknown_rows.record(list, *count) else { return };
                warn!(list, count, "rows of a later release are left out; upgrade this process");
            }
            TelemetryEvent::PassedOver { work, part, error } => self.log_skipped_part(work, part, error),
            TelemetryEvent::ClockStepped { partition: Partition(partition), step_ms } => {
                let Some(count) = self.clock_steps.record(*step_ms > 0, 1) else { return };
                if *step_ms > 0 {
                    warn!(partition, step_ms, count, "Redis' clock has jumped ahead; expiry is suspended for an hour");
                } else {
                    warn!(partition, step_ms, count, "Redis' clock has stepped back");
                }
            }
            TelemetryEvent::WaitsShortened { partition: Partition(partition) } => {
                let Some(count) = self.shortened_waits.record((), 1) else { return };
                warn!(
                    partition,
                    count, "stored waits shortened: Redis' clock has stepped back, or a limit was lowered"
                );
            }
            TelemetryEvent::NoWorkspaces { has_waiting_events: false } => info!("{NO_WORKSPACES}"),
            TelemetryEvent::NoWorkspaces { has_waiting_events: true } => warn!("{NO_WORKSPACES}"),
            TelemetryEvent::FirstWorkspace => info!("the store has a workspace"),
            TelemetryEvent::HistoryCut { rows, payloads } => {
                let Some(count) = self.history_cuts.record((), rows + payloads) else { return };
                warn!(count, "Redis memory above 70 %: deleting old rows of logs and kept payloads");
            }
            TelemetryEvent::DroppedEvicted { workspace, endpoint, count } => {
                let Some(count) = self.evicted_drops.record((*endpoint).clone(), *count) else { return };
                warn!(%workspace, %endpoint, count, "dropped events deleted to free memory; they cannot be resent");
            }
            // The drops that cause it are logged.
            TelemetryEvent::DroppedOverflowed { .. } => {}
            TelemetryEvent::ArchiveLost { records: 0, .. } => {}
            TelemetryEvent::ArchiveLost { partition: Partition(partition), records } => {
                let Some(count) = self.archive_losses.record((), *records) else { return };
                warn!(partition, count, "records given up; the archive has a gap");
            }
            TelemetryEvent::ArchiveFailed { work, detail } => {
                let Some(count) = self.archive_failures.record(work.as_str(), 1) else { return };
                warn!(work = work.as_str(), count, detail, "work on the archive failed");
            }
            // An event that was received has a line about what became of it.
            TelemetryEvent::Received { .. }
            | TelemetryEvent::Appended { .. }
            | TelemetryEvent::QueueLeftToOthers { .. }
            | TelemetryEvent::SchemaUnchecked { .. }
            | TelemetryEvent::Inflight { .. }
            | TelemetryEvent::Queue { .. }
            | TelemetryEvent::RejectedQueue { .. }
            | TelemetryEvent::Request { .. }
            | TelemetryEvent::BacklogEvents { .. }
            | TelemetryEvent::Backlog { .. }
            | TelemetryEvent::Endpoints { .. }
            | TelemetryEvent::PacedEndpoints { .. }
            | TelemetryEvent::Gauges { .. }
            | TelemetryEvent::EgressOutages { .. }
            | TelemetryEvent::FirstAttempt { .. }
            | TelemetryEvent::Pause { .. }
            | TelemetryEvent::PartitionsPolled { .. }
            | TelemetryEvent::ArchiveBacklog { .. }
            | TelemetryEvent::ArchivedBacklogs { .. }
            | TelemetryEvent::ArchiveState { .. }
            | TelemetryEvent::Archived { .. }
            | TelemetryEvent::Memory { .. }
            | TelemetryEvent::MemoryBorrowed { .. }
            | TelemetryEvent::MemoryByKind { .. } => {}
            TelemetryEvent::StoreOperation { operation, duration } => {
                let duration_us = micros(*duration);
                trace!(%operation, duration_us, "store operation finished");
            }
        }
    }
}

impl LogSink {
    /// Each damaged part has a line per minute. All that are unreachable share one, because they have one cause.
    fn log_skipped_part(&self, work: &str, part: &StorePart, error: &StoreError) {
        let (partition, workspace, endpoint) = match part {
            StorePart::Partition(partition) => (Some(partition.0), None, None),
            StorePart::Workspace(workspace) => (None, Some(workspace.as_str()), None),
            StorePart::Endpoint(workspace, endpoint) => (None, Some(workspace.as_str()), Some(endpoint.as_str())),
        };
        if matches!(error, StoreError::Refused(_)) {
            let Some(count) = self.damaged.record(part.clone(), 1) else { return };
            warn!(partition, workspace, endpoint, work, count, %error, "damaged data passed over");
        } else if let Some(count) = self.unreachable.record((), 1) {
            warn!(partition, workspace, endpoint, work, count, %error, "unreachable data passed over");
        }
    }

    /// Drops by a limit are warnings, because no user asked for them.
    fn log_drop(&self, event: &TelemetryEvent<'_>) {
        let TelemetryEvent::Dropped { reason, count, workspace, endpoint, event_id, traceparent } = event else {
            return;
        };
        let endpoint_id = endpoint.map(|id| id.as_str());
        match reason {
            DropReason::BacklogEvents | DropReason::BacklogBytes | DropReason::BacklogAge => {
                let count =
                    endpoint.map_or(Some(*count), |endpoint| self.drops.record((endpoint.clone(), *reason), *count));
                let Some(count) = count else { return };
                let reason = reason.as_str();
                warn!(%workspace, endpoint = endpoint_id, reason, count, "events dropped: backlog limit reached");
            }
            DropReason::Retries | DropReason::Discarded | DropReason::EndpointDeleted => info!(
                %workspace,
                endpoint = endpoint_id,
                event_id = event_id.map(|id| id.as_str()),
                trace_id = trace_id(*traceparent),
                reason = reason.as_str(),
                count,
                "events dropped"
            ),
        }
    }
}

/// The trace id in a trace context.
fn trace_id(traceparent: Option<&str>) -> Option<String> {
    Traceparent::parse(traceparent?).map(|context| format!("{:032x}", context.trace()))
}

fn log_delivery(event: &TelemetryEvent<'_>) {
    let TelemetryEvent::Attempted {
        lane,
        event_id,
        event_type,
        traceparent,
        attempt,
        status,
        duration,
        reconnected,
        latency,
        ..
    } = event
    else {
        return;
    };
    debug!(
        workspace = %lane.workspace,
        endpoint = %lane.endpoint,
        %event_id,
        trace_id = trace_id(*traceparent),
        %lane,
        %event_type,
        attempt,
        status,
        duration_ms = millis(*duration),
        reconnected,
        latency_ms = latency.map(millis),
        "event delivered"
    );
}

fn log_failure(event: &TelemetryEvent<'_>) {
    let TelemetryEvent::Attempted {
        lane,
        event_id,
        event_type,
        traceparent,
        attempt,
        outcome: Outcome::Failed(reason),
        status,
        detail,
        duration,
        reconnected,
        retry_in,
        ..
    } = event
    else {
        return;
    };
    info!(
        workspace = %lane.workspace,
        endpoint = %lane.endpoint,
        %event_id,
        trace_id = trace_id(*traceparent),
        %lane,
        %event_type,
        attempt,
        %reason,
        status,
        detail,
        duration_ms = millis(*duration),
        reconnected,
        retry_in_ms = retry_in.map(millis),
        "attempt failed"
    );
}

#[cfg(test)]
mod tests;
