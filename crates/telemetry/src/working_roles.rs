//! Finds out which roles of this process work, from its telemetry events.
//!
//! A role works if it reaches the servers that it needs, and:
//!
//! | role | condition |
//! |---|---|
//! | router | the store accepts its events, and it leaves no queue to others |
//! | deliverer | it looks for due lanes |
//! | api | the store has its data |
//! | notifier | it looks for notices |

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::process::roles::{Role, Roles};

use crate::health::Health;

/// The longest time between two polls of a deliverer that works.
const POLL_PAUSE_MAX: Duration = Duration::from_secs(30);
/// The same for a notifier, which can wait a minute for a mail server.
const NOTICE_PAUSE_MAX: Duration = Duration::from_secs(120);

/// Watches the roles of a process.
pub struct WorkingRoles {
    roles: Roles,
    health: Arc<Health>,
    clock: Clock,
    signs: Mutex<Signs>,
}

/// Times are on the monotonic clock.
#[derive(Clone, Default)]
struct Signs {
    queues_left_to_others: BTreeSet<usize>,
    is_intake_stopped: bool,
    is_data_lost: bool,
    polled_at: Option<Duration>,
    notices_polled_at: Option<Duration>,
}

impl WorkingRoles {
    /// `health` must get the same events.
    pub fn new(roles: Roles, health: Arc<Health>, clock: Clock) -> Self {
        Self { roles, health, clock, signs: Mutex::default() }
    }

    /// The roles that work now.
    pub fn current(&self) -> Roles {
        let signs = self.signs.lock().clone();
        let now = self.clock.monotonic();
        let is_within = |at: Option<Duration>, pause_max| at.is_some_and(|at| now < at + pause_max);
        let shows_work = |role| match role {
            Role::Router => !signs.is_intake_stopped && signs.queues_left_to_others.is_empty(),
            Role::Deliverer => !signs.is_data_lost && is_within(signs.polled_at, POLL_PAUSE_MAX),
            Role::Api => !signs.is_data_lost,
            Role::Notifier => is_within(signs.notices_polled_at, NOTICE_PAUSE_MAX),
        };
        Roles::select(|role| self.roles.has(role) && self.health.readiness_of(role.as_str()).ready && shows_work(role))
    }
}

impl Sink for WorkingRoles {
    fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::Intake { is_running, .. } => self.signs.lock().is_intake_stopped = !is_running,
            TelemetryEvent::QueueLeftToOthers { queue, is_left: true } => {
                self.signs.lock().queues_left_to_others.insert(*queue);
            }
            TelemetryEvent::QueueLeftToOthers { queue, is_left: false } => {
                self.signs.lock().queues_left_to_others.remove(queue);
            }
            TelemetryEvent::DataLost { loss } => self.signs.lock().is_data_lost = loss.is_some(),
            TelemetryEvent::StoreOperation { operation: StoreOperation::Due, .. } => {
                self.signs.lock().polled_at = Some(self.clock.monotonic());
            }
            TelemetryEvent::StoreOperation { operation: StoreOperation::LeaseNotices, .. } => {
                self.signs.lock().notices_polled_at = Some(self.clock.monotonic());
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::observe::telemetry::Telemetry;
    use recadero_core::process::clock::TimeSource;

    use super::*;

    #[derive(Clone, Default)]
    struct ManualTime(Arc<Mutex<Duration>>);

    impl ManualTime {
        fn advance(&self, by: Duration) {
            *self.0.lock() += by;
        }
    }

    impl TimeSource for ManualTime {
        fn monotonic(&self) -> Duration {
            *self.0.lock()
        }

        fn unix(&self) -> Duration {
            self.monotonic()
        }
    }

    #[test]
    fn a_role_works_while_it_reaches_its_servers_and_looks_for_work() {
        let (roles, time) = (Roles::select(|_| true), ManualTime::default());
        let health = Arc::new(Health::new(roles));
        let working = Arc::new(WorkingRoles::new(roles, health.clone(), Clock::new(time.clone())));
        let telemetry = Telemetry::new([health as Arc<dyn Sink>, working.clone()]);
        let after = |event: TelemetryEvent<'_>| {
            telemetry.emit(&event);
            working.current().name()
        };
        let operation = |operation| TelemetryEvent::StoreOperation { operation, duration: Duration::ZERO };
        assert_eq!(after(TelemetryEvent::Store { connected: true, detail: None }), "api");
        assert_eq!(after(operation(StoreOperation::Due)), "deliverer+api");
        assert_eq!(after(operation(StoreOperation::LeaseNotices)), "deliverer+api");
        assert_eq!(after(TelemetryEvent::Broker { connected: true, detail: None }), "router+deliverer+api+notifier");
        time.advance(POLL_PAUSE_MAX);
        assert_eq!(after(TelemetryEvent::Intake { is_running: false, reason: None, detail: None }), "api+notifier");
        time.advance(NOTICE_PAUSE_MAX);
        assert_eq!(working.current().name(), "api");
    }
}
