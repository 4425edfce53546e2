//! Builds the components of the service and connects them. `serve`, `dev` and the simulation all use this module.

mod intake;

use std::sync::Arc;
use std::time::Duration;

use recadero_archive::Archive;
use recadero_core::events::event_types::EventTypes;
use recadero_core::flow::gate::Gate;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::Publisher;
use recadero_core::observe::telemetry::{IntakeStop, Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::process::roles::Role;
use recadero_core::reporting::notice::Channel;
use recadero_core::security::sha256;
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_core::store::append::ReadyNotifier as _;
use recadero_core::store::membership::Owner;
use recadero_delivery::Deliverer;
use recadero_delivery::announce::Announcer;
use recadero_delivery::egress::Egress;
use recadero_delivery::members::Members;
use recadero_delivery::replays::Replays;
use recadero_intake::intake_health::IntakeHealth;
use recadero_intake::queue_monitor;
use recadero_intake::router::{self, Router};
use recadero_notify::outcome::OutcomeChannel;
use recadero_notify::share::{Share, may_follow_deliverers};
use recadero_notify::{NotificationChannel, NotificationChannels};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::intake::Intake;

/// How often a process without a router checks the connection to RabbitMQ.
const BROKER_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The pause between two checks of lost data while a round ends.
const DATA_CHECK_PAUSE: Duration = Duration::from_millis(500);

/// Time limit for leaving the group of deliverers, and for background tasks after the grace period.
const CLOSE_WAIT_MAX: Duration = Duration::from_secs(2);

/// The parts that differ between `serve`, `dev` and the simulation. Each caller provides its own.
#[derive(Clone)]
pub struct Components {
    /// Stores events and endpoints.
    pub store: Arc<dyn Store>,
    /// Provides events.
    pub broker: Arc<dyn Broker>,
    /// Publishes outcomes.
    pub publisher: Arc<dyn Publisher>,
    /// Sends notices by e-mail, if configured.
    pub mail: Option<Arc<dyn NotificationChannel>>,
    /// Sends notices to URLs of workspaces.
    pub notice_urls: Vec<(Channel, Arc<dyn NotificationChannel>)>,
    /// Sends requests to endpoints.
    pub egress: Egress,
    /// The source of time.
    pub clock: Clock,
    /// Receives telemetry events.
    pub telemetry: Telemetry,
}

/// Which components run in this process, and their settings.
#[derive(Clone, Debug)]
pub struct Options {
    /// Run a router for each queue.
    pub router: bool,
    /// Run a deliverer.
    pub deliverer: bool,
    /// Run the notifier, which sends the notices of the outbox.
    pub notifier: bool,
    /// The name of this process. Must be unique.
    pub name: String,
    /// The number of partitions in the store.
    pub partitions: u16,
    /// The rules for attempts, retries, quotas and limits.
    pub policy: Arc<Policy>,
    /// The accepted event types.
    pub event_types: Arc<EventTypes>,
    /// Maximum number of unacknowledged events per queue, unless it has its default.
    pub prefetch: Option<u16>,
    /// [`router::WHOLE_LANES_MAX`]. The simulation lowers it, because it has few endpoints.
    pub whole_lanes_max: usize,
    /// Maximum size of an event's body.
    pub event_bytes_max: usize,
    /// Maximum number of attempts that hold a permit of the healthy or suspect pool.
    pub inflight_max: usize,
    /// Maximum number of attempts in the slow pool.
    pub slow_max: usize,
    /// How long attempts may take to finish after a stop.
    pub grace: Duration,
    /// Seeds all randomness. The simulation sets it to repeat a run.
    pub seed: [u8; 32],
}

/// Runs the components until `stop` is cancelled. Then the routers and the deliverer finish their current work, and the
/// background tasks stop after them.
///
/// While the store has lost its data, there are no routers and no deliverer. New ones start afterwards, so nothing that the
/// previous ones had cached is applied to other data. The store of `archive` must be that of the components.
pub async fn run(mut options: Options, components: Components, archive: Option<Arc<Archive>>, stop: CancellationToken) {
    let store = &components.store;
    loop {
        let is_lost = store.is_data_lost();
        let round = stop.child_token();
        let watching = async {
            round.run_until_cancelled(store.watch_data(is_lost)).await;
            round.cancel();
            // The round can take seconds to end, and this may be the only process that can tell a backup from the data.
            while stop.run_until_cancelled(store.watch_data(false)).await.is_some() {
                tokio::time::sleep(DATA_CHECK_PAUSE).await;
            }
            std::future::pending().await
        };
        tokio::select! {
            biased;
            () = run_round(&options, &components, archive.clone(), is_lost, round.clone()) => {}
            () = watching => {}
        }
        if stop.is_cancelled() {
            return;
        }
        // The next routers may get no event, and then say nothing about the store.
        if options.router && !store.is_data_lost() {
            components.telemetry.emit(&TelemetryEvent::Intake { is_running: true, reason: None, detail: None });
        }
        // The same seed would repeat fencing tokens.
        options.seed = sha256::digest(&[&options.seed]);
    }
}

/// Runs the components until `stop` is cancelled. `is_lost` leaves out those that would use the wrong data.
async fn run_round(
    options: &Options,
    components: &Components,
    archive: Option<Arc<Archive>>,
    is_lost: bool,
    stop: CancellationToken,
) {
    let routes = options.router && !is_lost;
    let delivers = options.deliverer && !is_lost;
    let member_name = delivers.then(|| options.name.clone());
    let members = Members::new(member_name, options.partitions);
    let background_stop = CancellationToken::new();
    let (tasks, background) = (TaskTracker::new(), TaskTracker::new());

    let deliverer = delivers.then(|| deliverer(options, components, members.clone()));
    let waker = deliverer.as_ref().map(Deliverer::waker);
    let announcer =
        Announcer::start(members.clone(), waker, options.partitions, components.store.clone(), background_stop.clone());

    if options.router {
        let queues = components.broker.queues();
        let intake_health = Arc::new(IntakeHealth::new(queues, components.telemetry.clone()));
        let (broker, telemetry) = (components.broker.clone(), components.telemetry.clone());
        tasks.spawn(queue_monitor::run(broker, intake_health.clone(), telemetry, stop.clone()));
        if routes {
            let gate = archive.as_ref().map(|archive| archive.intake_gate()).unwrap_or_default();
            let router = |queue| router(queue, options, components, &announcer, &intake_health, gate.clone());
            let routers = (0..queues).map(router).collect();
            let intake = Intake { routers, health: intake_health, archive: archive.clone() };
            tasks.spawn(intake.start(components.clone(), tasks.clone(), stop.clone()));
        } else {
            let reason = Some(IntakeStop::StoreLost);
            components.telemetry.emit(&TelemetryEvent::Intake { is_running: false, reason, detail: None });
        }
    }
    background.spawn(members.clone().send_heartbeats(
        components.store.clone(),
        components.telemetry.clone(),
        background_stop.clone(),
    ));
    if (options.notifier || options.router) && !routes {
        background.spawn(watch_broker(
            components.publisher.clone(),
            components.telemetry.clone(),
            background_stop.clone(),
        ));
    }
    if options.notifier {
        let channels = NotificationChannels {
            amqp: Some(Arc::new(OutcomeChannel(components.publisher.clone()))),
            mail: components.mail.clone(),
            urls: components.notice_urls.clone(),
        };
        let (store, telemetry) = (components.store.clone(), components.telemetry.clone());
        let share = NotifierShare { members: members.clone(), store: store.clone() };
        let partitions = options.partitions;
        let stop = background_stop.clone();
        background.spawn(async move {
            recadero_notify::run(partitions, &share, store, channels, telemetry, stop).await;
        });
    }
    let owner: Arc<dyn Owner> = Arc::new(PartitionOwner { members: members.clone(), announcer: announcer.clone() });
    if let Some(archive) = archive.clone().filter(|_| !is_lost) {
        let owner = delivers.then(|| owner.clone());
        let stop = background_stop.clone();
        background.spawn(async move { archive.run(owner.as_deref(), &stop).await });
    }
    if let Some(deliverer) = deliverer {
        tasks.spawn(deliverer.run(stop.clone()));
        let replays = Replays {
            store: components.store.clone(),
            archive: archive.map(|archive| archive as _),
            owner,
            partitions: options.partitions,
            limits: options.policy.limits.clone(),
            clock: components.clock.clone(),
            telemetry: components.telemetry.clone(),
        };
        tasks.spawn(replays.run(stop.clone()));
    }

    stop.cancelled().await;
    tasks.close();
    // Other deliverers take over the partitions immediately. Leases protect the attempts in progress. The time is
    // limited, because the store may be unavailable.
    let _ = tokio::time::timeout(CLOSE_WAIT_MAX, members.leave(&*components.store)).await;
    // A router that waits for an unavailable store must not delay the exit. Its events stay in the queue.
    let mut grace = std::pin::pin!(tokio::time::sleep(options.grace + Duration::from_secs(1)));
    tokio::select! {
        biased;
        () = tasks.wait() => {}
        () = &mut grace => tracing::warn!("shutdown grace period ended before all components stopped"),
    }
    background_stop.cancel();
    background.close();
    // The notifier may use the rest of the grace period to finish the notice that it is sending.
    let deadline = futures_util::future::join(grace, tokio::time::sleep(CLOSE_WAIT_MAX));
    tokio::select! {
        biased;
        () = background.wait() => {}
        _ = deadline => tracing::warn!("background tasks did not stop within the shutdown grace period; aborting"),
    }
}

/// The deliverer that owns a partition also writes its files and drives its replays.
struct PartitionOwner {
    members: Arc<Members>,
    announcer: Announcer,
}

impl Owner for PartitionOwner {
    fn owns(&self, partition: Partition) -> bool {
        self.members.is_mine(partition)
    }

    fn notify_ready(&self, lanes: Vec<LaneId>) {
        self.announcer.notify_ready(lanes);
    }
}

/// The notifier polls the same partitions as the deliverer of its process.
struct NotifierShare {
    members: Arc<Members>,
    store: Arc<dyn Store>,
}

impl Share for NotifierShare {
    fn polls(&self, partition: Partition) -> bool {
        self.members.polls(partition) || !self.store.census().is_some_and(may_follow_deliverers)
    }

    fn call_for_help(&self) {
        self.members.call_for_help(&self.store);
    }
}

/// Reports the connection to RabbitMQ in a process without a router.
async fn watch_broker(publisher: Arc<dyn Publisher>, telemetry: Telemetry, stop: CancellationToken) {
    let mut reported = None;
    loop {
        let Some(reached) = stop.run_until_cancelled(publisher.connect()).await else { return };
        let detail = reached.as_ref().err().map(ToString::to_string);
        if reported.as_ref() != Some(&detail) {
            telemetry.emit(&TelemetryEvent::Broker { connected: reached.is_ok(), detail: detail.as_deref() });
            reported = Some(detail);
        }
        if stop.run_until_cancelled(tokio::time::sleep(BROKER_CHECK_INTERVAL)).await.is_none() {
            return;
        }
    }
}

fn deliverer(options: &Options, components: &Components, members: Arc<Members>) -> Deliverer {
    let components = recadero_delivery::Components {
        store: components.store.clone(),
        egress: components.egress.clone(),
        clock: components.clock.clone(),
        telemetry: components.telemetry.clone(),
    };
    let options = recadero_delivery::Options {
        member: options.name.clone(),
        partitions: options.partitions,
        policy: options.policy.clone(),
        event_types: options.event_types.clone(),
        inflight_max: options.inflight_max,
        slow_max: options.slow_max,
        grace: options.grace,
        seed: options.seed,
    };
    Deliverer::new(options, components, members)
}

fn router(
    queue: usize,
    options: &Options,
    components: &Components,
    announcer: &Announcer,
    health: &Arc<IntakeHealth>,
    gate: Gate,
) -> Router {
    let [a, b, c, d, e, f, g, h, ..] = options.seed;
    let router_options = router::Options {
        queue,
        prefetch: options.prefetch,
        whole_lanes_max: options.whole_lanes_max,
        event_bytes_max: options.event_bytes_max,
        partitions: options.partitions,
        types: options.event_types.clone(),
        plans: options.policy.plans.clone(),
        store_wait_max: router::STORE_WAIT_MAX,
        seed: u64::from_le_bytes([a, b, c, d, e, f, g, h]).wrapping_add(queue as u64),
        id_conflicts: options.policy.id_conflicts,
        keeps_unrouted: options.policy.keeps_unrouted_events(),
    };
    let store = components.store.clone();
    let components = router::Components {
        broker: components.broker.clone(),
        store: components.store.clone(),
        ephemeral_store: components.store.clone(),
        ready_notifier: Arc::new(announcer.clone()),
        intake_health: health.clone(),
        routers: Arc::new(move || store.census().unwrap_or_default().of(Role::Router)),
        gate,
        clock: components.clock.clone(),
        telemetry: components.telemetry.clone(),
    };
    Router::new(router_options, components)
}
