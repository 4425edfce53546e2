//! The Prometheus metrics, updated from telemetry events. `docs/generate` writes their reference from the help texts.
//!
//! Series whose labels are known in advance start at 0. Otherwise, `rate()` would miss the first increase. Their
//! handles are looked up once, so an event costs only a few atomic additions.
//!
//! Rejected: the `metrics` facade with global macros. It would look up a series each time, and has one registry where
//! each test needs its own.

mod archive;
mod buckets;
mod by_event_type;
mod egress;
mod factory;
mod freshness;
mod memory;
mod process;
mod servers;
mod stored_data;

use prometheus::proto::MetricFamily;
use prometheus::{
    Encoder, Gauge, GaugeVec, Histogram, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Registry,
    TextEncoder,
};
use recadero_core::attempts::attempt::{FailureReason, Outcome, Shortage};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::events::event::RejectReason;
use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{InflightPool, IntakeStop, NoticeOutcome, Sink, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::{Channel, DisableReason, DropReason};
use recadero_core::settings::subscription::SkipReason;

use self::archive::ArchiveMetrics;
use self::buckets::{ATTEMPT_BUCKETS, DELAY_BUCKETS, LATENCY_BUCKETS, REQUEST_BUCKETS, STORE_BUCKETS};
use self::by_event_type::ByEventType;
use self::egress::EgressMetrics;
use self::factory::{Factory, options};
use self::freshness::Freshness;
use self::memory::MemoryMetrics;
use self::process::ProcessMetrics;
use self::servers::ServerMetrics;
use self::stored_data::StoredDataMetrics;

/// The media type of the output of [`Metrics::render`].
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// The values of the label `server`.
const RABBITMQ: &str = "rabbitmq";
const REDIS: &str = "redis";
const SMTP: &str = "smtp";

const DISABLE_REASONS: [DisableReason; 4] =
    [DisableReason::Quota, DisableReason::Manual, DisableReason::Gone, DisableReason::Exhausted];
const QUEUED: [&str; 2] = ["false", "true"];
const STATUSES: [EndpointStatus; 3] = [EndpointStatus::Enabled, EndpointStatus::Disabled, EndpointStatus::Paused];

/// The metrics of a process.
pub struct Metrics {
    registry: Registry,
    received: ByEventType,
    routed: ByEventType,
    schema_mismatch: ByEventType,
    schema_unchecked: ByEventType,
    rejected: IntCounterVec,
    duplicate: IntCounter,
    id_conflicts: IntCounter,
    unmatched: IntCounter,
    workspace_deleted: IntCounter,
    ignored: IntCounter,
    filtered: ByEventType,
    delivered: Attempts,
    failed: Vec<(FailureReason, IntCounter)>,
    failed_duration: Histogram,
    reconnects: IntCounter,
    batches: IntCounter,
    batch_events: IntCounter,
    batches_split: IntCounter,
    postponed: Vec<(Shortage, IntCounter)>,
    /// Of events that did not have to wait for their receiver, and of those that had to.
    latency: [Histogram; 2],
    first_attempt_delay: Histogram,
    platform_delay: Histogram,
    paused: IntGauge,
    inflight: IntGaugeVec,
    inflight_max: IntGaugeVec,
    dropped: Vec<(DropReason, IntCounter)>,
    handed_over: IntCounter,
    skipped: Vec<(SkipReason, IntCounter)>,
    disabled: IntCounterVec,
    notices: IntCounterVec,
    /// In the order of [`StoreOperation::ALL`].
    store_operations: Vec<Histogram>,
    memory: MemoryMetrics,
    store_connected: IntGauge,
    broker_connected: IntGauge,
    server_connected: IntGaugeVec,
    backlog_events: IntGaugeVec,
    backlog_oldest: Gauge,
    backlog_oldest_enabled: Gauge,
    intake_stopped: IntGaugeVec,
    rejected_held: IntGauge,
    endpoints: IntGaugeVec,
    endpoints_paced: IntGauge,
    queue_messages: IntGaugeVec,
    queue_lag: GaugeVec,
    requests: HistogramVec,
    servers: ServerMetrics,
    stored_data: StoredDataMetrics,
    archive: ArchiveMetrics,
    egress: EgressMetrics,
    process: ProcessMetrics,
    role_processes: IntGaugeVec,
    freshness: Freshness,
}

struct Attempts {
    count: IntCounter,
    duration: Histogram,
}

impl Metrics {
    /// Creates the metrics in a new registry.
    pub fn new(types: &EventTypes) -> Self {
        let registry = Registry::new();
        let make = Factory(&registry);
        let attempts = make.counters(
            "delivery_attempts_total",
            "Finished attempts. A delivered batch counts once per event, a failed one once, and a split one not \
                 at all",
            &["outcome", "reason"],
        );
        let durations = make.histograms(
            "delivery_attempt_duration_seconds",
            "Time from the start of an attempt to the status line or the failure",
            &["outcome"],
            &ATTEMPT_BUCKETS,
        );
        let latency = make.histograms(
            "delivery_latency_seconds",
            "Time from receiving an event to delivering it. If queued is true, it waited for an earlier event, a \
                 retry or a disabled endpoint. Otherwise this is Recadero's own latency plus one response",
            &["queued"],
            &LATENCY_BUCKETS,
        );
        let first_attempt_delay = make.histograms(
            "first_attempt_delay_seconds",
            "Time from publishing an event to its first attempt, without resent events. The share platform is the \
                 part that was not spent waiting for the receiver. The time in RabbitMQ is known in full only for messages \
                 with the header timestamp_in_ms",
            &["share"],
            &DELAY_BUCKETS,
        );
        let dropped = make.counters(
            "events_dropped_total",
            "Events dropped without being delivered. This includes waiting events that were evicted to free \
                 memory",
            &["reason"],
        );
        let postponed = make.counters(
            "deliveries_postponed_total",
            "Events returned to their lane without an attempt, for lack of a resource or in an egress outage",
            &["reason"],
        );
        let skipped = make.counters("events_skipped_total", "Events skipped without an attempt", &["reason"]);
        let store_operations = make.histograms(
            "store_operation_duration_seconds",
            "Response time of the store",
            &["operation"],
            &STORE_BUCKETS,
        );
        let by_event_type = |name: &str, help: &str| ByEventType::new(&make, types, name, help);
        let metrics = Self {
            received: by_event_type("events_received_total", "Valid events from RabbitMQ, counted when acknowledged. In every metric, accepted events of unknown \
                 types share the event_type unknown"),
            routed: by_event_type("events_routed_total", "Events stored in all of their lanes"),
            schema_mismatch: by_event_type(
                "events_schema_mismatch_total",
                "Received events that do not match the JSON Schema of their type",
            ),
            schema_unchecked: by_event_type(
                "events_schema_unchecked_total",
                "Received events that were not compared with the JSON Schema of their type, to save time",
            ),
            rejected: make.counters(
                "events_rejected_total",
                "Messages rejected because they can never be delivered",
                &["reason"],
            ),
            duplicate: make.counter("events_duplicate_total", "Events ignored because their id is already known"),
            id_conflicts: make.counter(
                "events_id_conflicts_total",
                "Events that were not delivered because an earlier one had their id and other content",
            ),
            unmatched: make.counter("events_unmatched_total", "Events that no endpoint wants"),
            workspace_deleted: make.counter(
                "events_workspace_deleted_total",
                "Unmatched events that were discarded because their workspace is deleted",
            ),
            ignored: make.counter("events_ignored_total", "Events discarded because their type is unknown"),
            filtered: by_event_type(
                "events_filtered_total",
                "Events that did not fulfil the condition of an endpoint, counted for each endpoint",
            ),
            delivered: Attempts {
                count: attempts.with_label_values(&["delivered", ""]),
                duration: durations.with_label_values(&["delivered"]),
            },
            failed: FailureReason::ALL
                .map(|reason| (reason, attempts.with_label_values(&["failed", reason.as_str()])))
                .to_vec(),
            failed_duration: durations.with_label_values(&["failed"]),
            reconnects: make.counter(
                "delivery_reconnects_total",
                "Attempts that sent their request again on a new connection, because a reused one was closed",
            ),
            batches: make.counter("batches_total", "Finished requests with a batch"),
            batch_events: make.counter("batch_events_total", "Events in finished requests with a batch"),
            batches_split: make.counter("batches_split_total", "Failed batches that a smaller one replaces"),
            postponed: Shortage::ALL.map(|kind| (kind, postponed.with_label_values(&[kind.as_str()]))).to_vec(),
            latency: QUEUED.map(|queued| latency.with_label_values(&[queued])),
            first_attempt_delay: first_attempt_delay.with_label_values(&["total"]),
            platform_delay: first_attempt_delay.with_label_values(&["platform"]),
            paused: make.gauge("deliveries_paused", "1 while an operator has paused all deliveries. Take the maximum over processes"),
            inflight: make.gauges("deliveries_inflight", "Attempts in progress: permits in use", "pool"),
            inflight_max: make.gauges("deliveries_inflight_max", "Permits for attempts", "pool"),
            skipped: SkipReason::ALL.map(|reason| (reason, skipped.with_label_values(&[reason.as_str()]))).to_vec(),
            handed_over: dropped.with_label_values(&["handed_over"]),
            dropped: DropReason::ALL.map(|reason| (reason, dropped.with_label_values(&[reason.as_str()]))).to_vec(),
            disabled: make.counters("endpoints_disabled_total", "Endpoints disabled", &["reason"]),
            notices: make.counters("notices_total", "Attempts to send a notice", &["channel", "outcome"]),
            store_operations: StoreOperation::ALL
                .iter()
                .map(|operation| store_operations.with_label_values(&[operation.as_str()]))
                .collect(),
            memory: MemoryMetrics::new(&make),
            store_connected: make.gauge("store_connected", "1 while the store is connected"),
            broker_connected: make.gauge("broker_connected", "1 while RabbitMQ is connected"),
            server_connected: make.gauges(
                "server_connected",
                "1 while the server is connected. The server smtp appears with the first e-mail, and shows whether \
                 the last one could be sent",
                "server",
            ),
            backlog_events: make.gauges(
                "backlog_events",
                "Waiting events in the partitions of this process, by the status of their endpoint. It follows a \
                 change of status within seconds, or minutes with 100,000 endpoints. Take the sum over processes",
                "status",
            ),
            backlog_oldest: make
                .register(Gauge::with_opts(options("backlog_oldest_age_seconds", "Age of the oldest waiting event. Take the maximum over processes"))),
            backlog_oldest_enabled: make.register(Gauge::with_opts(options(
                "backlog_oldest_enabled_age_seconds",
                "Age of the oldest waiting event of an enabled endpoint. Take the maximum over processes",
            ))),
            intake_stopped: make.gauges(
                "intake_stopped",
                "1 while a router holds events that the store does not accept",
                "reason",
            ),
            rejected_held: make
                .gauge("events_rejected_held", "Rejected messages that cannot be published to recadero.rejected yet"),
            endpoints: make.gauges("endpoints", "Endpoints in the partitions of this process. Take the sum over processes", "status"),
            endpoints_paced: make.gauge(
                "endpoints_paced",
                "Endpoints with events that wait because of their rate or their receiver's 429s, or because they were \
                 just enabled. Take the sum over processes",
            ),
            queue_messages: make.gauges("intake_queue_messages", "Messages that wait in a queue of RabbitMQ. Take the maximum over processes", "queue"),
            queue_lag: make.register(GaugeVec::new(
                options("intake_queue_lag_seconds", "How long the oldest message of a queue has waited, at least. Only the router that consumes the \
                 queue knows it. Take the maximum over processes"),
                &["queue"],
            )),
            requests: make.histograms(
                "api_request_duration_seconds",
                "Time until the API or the console began its response. The route is a template such as \
                 /v1/workspaces/{workspace}, or other",
                &["method", "route", "status"],
                &REQUEST_BUCKETS,
            ),
            servers: ServerMetrics::new(&make),
            stored_data: StoredDataMetrics::new(&make),
            archive: ArchiveMetrics::new(&make),
            egress: EgressMetrics::new(&make),
            process: ProcessMetrics::new(&registry),
            role_processes: make.register(IntGaugeVec::new(
                options("role_processes", "Processes with a role that have reported to Redis in the last 10 s. A role is working if it reaches \
                 its servers and looks for work; a router also needs a Redis that accepts its events. The state is \
                 unknown only during an upgrade. Take the maximum over processes"),
                &["role", "state"],
            )),
            freshness: Freshness::new(Clock::system()),
            registry: registry.clone(),
        };
        make.gauges("build_info", "Always 1, with the version as a label", "version")
            .with_label_values(&[env!("CARGO_PKG_VERSION")])
            .set(1);
        metrics.initialise_series();
        metrics
    }

    /// Creates the remaining series whose labels are known.
    fn initialise_series(&self) {
        for reason in RejectReason::ALL {
            self.rejected.with_label_values(&[reason.as_str()]);
        }
        for reason in DISABLE_REASONS {
            self.disabled.with_label_values(&[reason.as_str()]);
        }
        for channel in Channel::ALL {
            for outcome in NoticeOutcome::ALL {
                self.notices.with_label_values(&[channel.as_str(), outcome.as_str()]);
            }
        }
        for pool in InflightPool::ALL {
            self.inflight.with_label_values(&[pool.as_str()]);
            self.inflight_max.with_label_values(&[pool.as_str()]);
        }
        for status in STATUSES {
            self.endpoints.with_label_values(&[status.as_str()]);
            self.backlog_events.with_label_values(&[status.as_str()]);
        }
        for server in [RABBITMQ, REDIS] {
            self.server_connected.with_label_values(&[server]);
        }
        for reason in IntakeStop::ALL {
            self.intake_stopped.with_label_values(&[reason.as_str()]);
        }
    }

    /// Sets the format of the stored data, until the store reports it.
    pub fn set_schema_version(&self, version: u64) {
        self.stored_data.set_format(version);
    }

    /// The number of attempts in progress in all pools, as of the scheduler's last report.
    pub fn attempts_in_progress(&self) -> i64 {
        InflightPool::ALL.iter().map(|pool| self.inflight.with_label_values(&[pool.as_str()]).get()).sum()
    }

    /// The metrics in Prometheus' text format. A gauge is left out unless this process measures it.
    pub fn render(&self) -> Vec<u8> {
        let mut families = self.gather();
        self.freshness.remove_unmeasured(&mut families);
        encode(&families)
    }

    /// The same with all gauges, for their reference.
    pub fn render_all(&self) -> Vec<u8> {
        encode(&self.gather())
    }

    fn gather(&self) -> Vec<MetricFamily> {
        self.process.update();
        self.registry.gather()
    }
}

fn encode(families: &[MetricFamily]) -> Vec<u8> {
    let mut text = Vec::new();
    TextEncoder::new().encode(families, &mut text).expect("writing to memory does not fail");
    text
}

impl Sink for Metrics {
    fn record(&self, event: &TelemetryEvent<'_>) {
        self.freshness.record(event);
        match event {
            TelemetryEvent::Received { event } => self.received.increment(&event.event_type),
            TelemetryEvent::Routed { event_type, .. } => self.routed.increment(event_type),
            TelemetryEvent::SchemaMismatch { event, .. } => self.schema_mismatch.increment(&event.event_type),
            TelemetryEvent::SchemaUnchecked { event } => self.schema_unchecked.increment(&event.event_type),
            TelemetryEvent::Duplicate { .. } => self.duplicate.inc(),
            TelemetryEvent::Unmatched { .. } => self.unmatched.inc(),
            TelemetryEvent::OfDeletedWorkspace { .. } => self.workspace_deleted.inc(),
            TelemetryEvent::Ignored { .. } => self.ignored.inc(),
            TelemetryEvent::Filtered { event_type, endpoints } => self.filtered.add(event_type, *endpoints as u64),
            TelemetryEvent::IdConflict { .. } => self.id_conflicts.inc(),
            TelemetryEvent::Rejected { reason, .. } => {
                self.rejected.with_label_values(&[*reason]).inc();
                self.id_conflicts.inc_by((*reason == RejectReason::IdConflict.as_str()).into());
            }
            TelemetryEvent::Attempted {
                outcome: Outcome::Delivered, duration, reconnected, latency, queued, ..
            } => {
                self.reconnects.inc_by(u64::from(*reconnected));
                self.delivered.count.inc();
                self.delivered.duration.observe(duration.as_secs_f64());
                if let Some(latency) = latency {
                    self.latency[usize::from(*queued)].observe(latency.as_secs_f64());
                }
            }
            TelemetryEvent::Attempted { outcome: Outcome::Failed(reason), duration, reconnected, .. } => {
                self.reconnects.inc_by(u64::from(*reconnected));
                add(&self.failed, reason, 1);
                self.failed_duration.observe(duration.as_secs_f64());
            }
            // Skipped events have their own telemetry event.
            TelemetryEvent::Attempted { outcome: Outcome::Skipped(_), .. } => {}
            TelemetryEvent::FirstAttempt { delay, platform_delay } => {
                self.first_attempt_delay.observe(delay.as_secs_f64());
                self.platform_delay.observe(platform_delay.as_secs_f64());
            }
            TelemetryEvent::Pause { is_paused } => self.paused.set(i64::from(*is_paused)),
            TelemetryEvent::BatchSent { batch, split, .. } => {
                self.batches.inc();
                self.batch_events.inc_by(batch.events.into());
                self.batches_split.inc_by(split.is_some().into());
            }
            TelemetryEvent::Postponed { shortage, .. } => add(&self.postponed, shortage, 1),
            TelemetryEvent::Skipped { reason, .. } => add(&self.skipped, reason, 1),
            TelemetryEvent::Dropped { reason, count, .. } => add(&self.dropped, reason, *count),
            TelemetryEvent::HandedOver { count, .. } => self.handed_over.inc_by(*count),
            TelemetryEvent::Disabled { reason, .. } => self.disabled.with_label_values(&[reason.as_str()]).inc(),
            TelemetryEvent::Notice { channel, outcome, .. } => {
                self.notices.with_label_values(&[channel.as_str(), outcome.as_str()]).inc();
                if *channel == Channel::Mail {
                    self.set_connected(SMTP, *outcome == NoticeOutcome::Sent);
                }
            }
            TelemetryEvent::Broker { connected, .. } => {
                self.broker_connected.set(i64::from(*connected));
                self.set_connected(RABBITMQ, *connected);
            }
            TelemetryEvent::Store { connected, .. } => {
                self.store_connected.set(i64::from(*connected));
                self.set_connected(REDIS, *connected);
            }
            TelemetryEvent::Inflight { pool, count, max } => {
                self.inflight.with_label_values(&[pool.as_str()]).set(clamp(*count as u64));
                self.inflight_max.with_label_values(&[pool.as_str()]).set(clamp(*max as u64));
            }
            TelemetryEvent::Queue { name, ready, lag } => {
                self.queue_messages.with_label_values(&[*name]).set(clamp(*ready));
                self.queue_lag.with_label_values(&[*name]).set(lag.as_secs_f64());
            }
            TelemetryEvent::Request { method, route, status, duration } => {
                let status = status.to_string();
                self.requests.with_label_values(&[*method, *route, &status]).observe(duration.as_secs_f64());
            }
            TelemetryEvent::BacklogEvents { status, count } => {
                self.backlog_events.with_label_values(&[status.as_str()]).set(clamp(*count));
            }
            TelemetryEvent::Backlog { oldest, oldest_enabled } => {
                self.backlog_oldest.set(oldest.as_secs_f64());
                self.backlog_oldest_enabled.set(oldest_enabled.as_secs_f64());
            }
            TelemetryEvent::Endpoints { status, count } => {
                self.endpoints.with_label_values(&[status.as_str()]).set(clamp(*count));
            }
            TelemetryEvent::PacedEndpoints { count } => self.endpoints_paced.set(clamp(*count)),
            TelemetryEvent::Memory { .. }
            | TelemetryEvent::MemoryBorrowed { .. }
            | TelemetryEvent::MemoryByKind { .. }
            | TelemetryEvent::HistoryCut { .. }
            | TelemetryEvent::DroppedOverflowed { .. }
            | TelemetryEvent::DroppedEvicted { .. } => self.memory.record(event),
            TelemetryEvent::StoreOperation { operation, duration } => {
                self.store_operations[*operation as usize].observe(duration.as_secs_f64());
            }
            TelemetryEvent::Intake { reason, .. } => {
                for stop in IntakeStop::ALL {
                    self.intake_stopped.with_label_values(&[stop.as_str()]).set(i64::from(*reason == Some(stop)));
                }
            }
            TelemetryEvent::Census { census } => {
                for (role, it) in census.roles() {
                    for (state, count) in [("working", it.working), ("failing", it.failing), ("unknown", it.unknown)] {
                        self.role_processes.with_label_values(&[role.as_str(), state]).set(count.into());
                    }
                }
            }
            TelemetryEvent::RejectsHeld { count, .. } => self.rejected_held.set(clamp(*count as u64)),
            TelemetryEvent::Prioritized { .. }
            | TelemetryEvent::Expired { .. }
            | TelemetryEvent::RejectedQueue { .. }
            | TelemetryEvent::TopologyRestored { .. }
            | TelemetryEvent::Topology { .. }
            | TelemetryEvent::Durability { .. } => self.servers.record(event),
            TelemetryEvent::Format { .. }
            | TelemetryEvent::DataLost { .. }
            | TelemetryEvent::WritesLost { .. }
            | TelemetryEvent::UnknownRows { .. }
            | TelemetryEvent::PassedOver { .. }
            | TelemetryEvent::Gauges { .. }
            | TelemetryEvent::ClockStepped { .. }
            | TelemetryEvent::FirstWorkspace
            | TelemetryEvent::NoWorkspaces { .. } => {
                self.stored_data.record(event);
            }
            TelemetryEvent::EgressOutages { faults } => self.egress.set(faults),
            TelemetryEvent::PartitionsPolled { .. }
            | TelemetryEvent::QueueLeftToOthers { .. }
            | TelemetryEvent::Appended { .. } => {}
            TelemetryEvent::ArchiveBacklog { .. }
            | TelemetryEvent::Archived { .. }
            | TelemetryEvent::ArchivedBacklogs { .. }
            | TelemetryEvent::ArchiveLost { .. }
            | TelemetryEvent::ArchiveState { .. }
            | TelemetryEvent::ArchiveFailed { .. } => self.archive.record(event),
            TelemetryEvent::Enabled { .. }
            | TelemetryEvent::IgnoredType { .. }
            | TelemetryEvent::Restored { .. }
            | TelemetryEvent::WaitsShortened { .. }
            | TelemetryEvent::Resent { .. }
            | TelemetryEvent::ContactErased { .. }
            | TelemetryEvent::LeaseLost { .. } => {}
        }
    }
}

impl Metrics {
    fn set_connected(&self, server: &str, is_connected: bool) {
        self.server_connected.with_label_values(&[server]).set(i64::from(is_connected));
    }
}

fn add<K: PartialEq>(counters: &[(K, IntCounter)], key: &K, count: u64) {
    if let Some((_, counter)) = counters.iter().find(|(label, _)| label == key) {
        counter.inc_by(count);
    }
}

/// Converts a value for a gauge.
fn clamp(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
