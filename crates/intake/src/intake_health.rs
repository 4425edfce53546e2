//! Combines the reports of a process's routers into one status for RabbitMQ and one for the store.
//!
//! - RabbitMQ counts as connected when all queues are subscribed to.
//! - The store counts as available when it accepts the events of all queues.
//! - An error that affects several queues is reported once, with the first router's message. It is reported again when
//!   no queue has that error any more but another one persists. The recovery is reported when the last queue has
//!   recovered.
//!
//! Rejected: a metric per queue. An operator who is called at night has one question, and the log has the details.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::observe::telemetry::{IntakeStop, Telemetry, TelemetryEvent};
use recadero_core::store::StoreError;

use crate::queue_positions::QueuePositions;
use crate::sharing::ActiveQueues;

/// The status of RabbitMQ and the store as the routers of this process see it.
pub struct IntakeHealth {
    telemetry: Telemetry,
    broker: Mutex<SharedStatus>,
    store: Mutex<SharedStatus>,
    rejects: Mutex<UnpublishedRejects>,
    pub(super) positions: QueuePositions,
    pub(super) active_queues: ActiveQueues,
}

/// Rejected messages that cannot be published.
#[derive(Default)]
struct UnpublishedRejects {
    /// For each queue, the number of messages that its router holds and why they are not published.
    by_queue: BTreeMap<usize, (usize, String)>,
    reported: (usize, Option<String>),
}

struct SharedStatus {
    /// How many queues must have reported before the status can be healthy. An error is reported immediately.
    required: usize,
    /// The last report of each queue: its error, or `None` if there was none.
    errors: BTreeMap<usize, Option<String>>,
    reported: Option<Option<String>>,
}

impl IntakeHealth {
    /// Creates the status for a process that consumes this many queues.
    pub fn new(queues: usize, telemetry: Telemetry) -> Self {
        let status = |required| Mutex::new(SharedStatus { required, errors: BTreeMap::new(), reported: None });
        // The store needs only one report, because an empty queue never reports anything about it.
        let (rejects, positions) = (Mutex::default(), QueuePositions::default());
        Self {
            telemetry,
            broker: status(queues),
            store: status(1),
            rejects,
            positions,
            active_queues: ActiveQueues::default(),
        }
    }

    /// Records that a queue is subscribed to, or why it is not.
    pub(super) fn update_broker(&self, queue: usize, error: Option<&BrokerError>) {
        self.update_broker_detail(queue, error.map(ToString::to_string));
    }

    /// The same, with the cause in words.
    pub(super) fn update_broker_detail(&self, queue: usize, detail: Option<String>) {
        update(&self.broker, queue, detail, |error| {
            self.telemetry.emit(&TelemetryEvent::Broker { connected: error.is_none(), detail: error });
        });
    }

    /// Records that the store accepted events of a queue, or why it did not.
    pub(super) fn update_store(&self, queue: usize, error: Option<&StoreError>) {
        let detail = error.map(ToString::to_string);
        let reason = error.map(StoreError::intake_stop);
        update(&self.store, queue, reason.map(|reason| reason.as_str().to_owned()), |error| {
            // The reported error may come from another queue, so look up its reason.
            let reason = IntakeStop::ALL.into_iter().find(|reason| error == Some(reason.as_str()));
            self.telemetry.emit(&TelemetryEvent::Intake {
                is_running: reason.is_none(),
                reason,
                detail: detail.as_deref(),
            });
        });
    }

    /// Records how many rejected messages of a queue are unpublished, and the last error if publishing fails.
    pub(super) fn update_rejects(&self, queue: usize, held: usize, failure: Option<&str>) {
        let mut rejects = self.rejects.lock();
        match failure {
            Some(failure) => rejects.by_queue.insert(queue, (held, failure.to_owned())),
            None => rejects.by_queue.remove(&queue),
        };
        let held = rejects.by_queue.values().map(|(held, _)| held).sum();
        let reported = (held, rejects.by_queue.values().next().map(|(_, failure)| failure.clone()));
        if rejects.reported != reported {
            self.telemetry.emit(&TelemetryEvent::RejectsHeld { count: held, detail: reported.1.as_deref() });
            rejects.reported = reported;
        }
    }

    /// Whether the store did not accept the last events of this queue.
    pub(super) fn is_stopped(&self, queue: usize) -> bool {
        let status = self.store.lock();
        status.errors.get(&queue).is_some_and(Option::is_some)
    }

    /// Clears the store error of a queue that another process consumes now.
    pub(super) fn release_queue(&self, queue: usize) {
        if self.is_stopped(queue) {
            self.update_store(queue, None);
        }
    }
}

/// Records a queue's error and reports the combined status if it changed. The reported error stays the same while any
/// queue has it. After that, the first error of the remaining ones is reported. The lock is held while reporting, which
/// keeps the reports in order.
fn update(status: &Mutex<SharedStatus>, queue: usize, error: Option<String>, report: impl FnOnce(Option<&str>)) {
    let mut status = status.lock();
    status.errors.insert(queue, error);
    let reported = status
        .reported
        .iter()
        .flatten()
        .find(|reported| status.errors.values().flatten().any(|error| error == *reported));
    let overall = reported.or_else(|| status.errors.values().flatten().next()).cloned();
    let is_known = overall.is_some() || status.errors.len() >= status.required;
    if is_known && status.reported.as_ref() != Some(&overall) {
        report(overall.as_deref());
        status.reported = Some(overall);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use recadero_core::observe::telemetry::Sink;

    use super::*;

    #[derive(Default)]
    struct RecordingSink(Mutex<Vec<String>>);

    impl Sink for RecordingSink {
        fn record(&self, signal: &TelemetryEvent<'_>) {
            let (name, is_ok, detail) = match signal {
                TelemetryEvent::Broker { connected, detail } => ("broker", connected, detail),
                TelemetryEvent::Intake { is_running, detail, .. } => ("store", is_running, detail),
                _ => panic!("{signal:?}"),
            };
            self.0.lock().push(format!("{name} {is_ok} {}", detail.unwrap_or("-")));
        }
    }

    #[test]
    fn rabbitmq_is_connected_once_all_queues_are_and_a_shared_error_is_reported_once() {
        let recording = Arc::new(RecordingSink::default());
        let sink: Arc<dyn Sink> = recording.clone();
        let intake_health = IntakeHealth::new(3, Telemetry::new([sink]));
        let broker_error = |detail: &str| BrokerError::Unavailable(detail.to_owned());
        let expect = |expected: &[String]| {
            let recorded = std::mem::take(&mut *recording.0.lock());
            assert_eq!(recorded, expected);
        };
        intake_health.update_broker(0, None);
        intake_health.update_broker(1, None);
        expect(&[]);
        intake_health.update_broker(2, None);
        expect(&["broker true -".to_owned()]);
        for queue in [1, 0, 2] {
            intake_health.update_broker(queue, Some(&broker_error(&format!("queue {queue}"))));
        }
        expect(&[format!("broker false {}", broker_error("queue 1"))]);
        // A different error is reported once no queue has the first one.
        for queue in [0, 1, 2] {
            intake_health.update_broker(queue, Some(&broker_error("refused")));
        }
        expect(&[format!("broker false {}", broker_error("refused"))]);
        intake_health.update_broker(1, None);
        intake_health.update_broker(0, None);
        expect(&[]);
        intake_health.update_broker(2, None);
        expect(&["broker true -".to_owned()]);

        intake_health.update_store(1, None);
        expect(&["store true -".to_owned()]);
        let full = StoreError::Full("OOM".to_owned());
        intake_health.update_store(0, Some(&full));
        intake_health.update_store(1, None);
        expect(&[format!("store false {full}")]);
        // An additional error is not reported while the first one persists.
        let not_durable = StoreError::NotDurable("timeout".to_owned());
        intake_health.update_store(2, Some(&not_durable));
        expect(&[]);
        intake_health.update_store(0, Some(&not_durable));
        expect(&[format!("store false {not_durable}")]);
        intake_health.release_queue(0);
        intake_health.release_queue(1);
        assert!(intake_health.is_stopped(2));
        expect(&[]);
        intake_health.release_queue(2);
        expect(&["store true -".to_owned()]);
    }
}
