//! The loop that takes batches of events from a queue and acknowledges them once they are stored.
//!
//! Each batch is received, appended, made durable, and acknowledged as a whole. Unacknowledged messages stay with
//! RabbitMQ. If a router stops at any point, RabbitMQ redelivers them in order, and the store recognises the ids that
//! it already has. A router therefore has nothing to save and nothing to undo. Messages that can never be delivered are
//! published to `recadero.rejected` in parallel, and no event waits for them; see `rejecter.rs`.
//!
//! If a batch becomes durable only with the next sync of a disk, the following ones do not wait for that; see `unsynced.rs`.
//!
//! Events that arrive shortly after a batch has left wait for each other, because most of a call's cost is fixed. An event after a
//! quiet spell leaves at once. Small batches also share an acknowledgement; see `session.rs`.
//!
//! A router passes its queue on if its process has too many, or cannot write; see `sharing.rs`.
//!
//! There are two kinds of errors:
//!
//! - *Store errors.* The batch starts again at its first event after a pause, with a new appender. The prefetch keeps
//!   all further messages in RabbitMQ. After [`STORE_WAIT_MAX`] the router ends the subscription, before RabbitMQ's
//!   consumer timeout does, and subscribes again when the store is back.
//! - *Broker errors.* The batch and its delivery tags are discarded, and the router subscribes again.
//!
//! Rejected:
//!
//! - Appending batch *n + 1* while the acknowledgement of batch *n* is being sent. An acknowledgement takes only as long as a write to
//!   the socket, so this would save almost nothing.
//! - Requeueing messages. A message that is returned explicitly could end up behind later ones.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::events::event_types::{EventTypes, PlansByType};
use recadero_core::flow::backoff::Backoff;
use recadero_core::flow::gate::Gate;
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{IdConflicts, Plans};
use recadero_core::store::append::{Appender, DiskSync, ReadyNotifier};
use recadero_core::store::ephemeral::EphemeralStore;
use recadero_core::store::{self, AppendStore, StoreError};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::batch::{AppendContext, Batch, Decoder, Quarantine};
use crate::condition_tally::ConditionTally;
use crate::crashes::{self, Crashes};
use crate::event_buffer::EventBuffer;
use crate::fair::Pause;
use crate::intake_health::IntakeHealth;
use crate::prefetch::Prefetch;
use crate::rejecter::{Progress, Rejecter};
use crate::routings::RoutingCache;
use crate::session::{Context, Incoming, Session};
pub use crate::sharing::RouterCensus;
use crate::sharing::Sharing;
use crate::unsynced::Stored;

/// How long a router holds messages that the store does not accept.
pub const STORE_WAIT_MAX: Duration = Duration::from_secs(60);
/// An event for more lanes is appended in parts. Redis executes no other command during an append.
pub const WHOLE_LANES_MAX: usize = 128;
/// Maximum number of events in a batch.
pub(crate) const BATCH_MAX: usize = 256;
/// The minimum time from the start of a batch to the start of a small one.
const APPEND_INTERVAL: Duration = Duration::from_millis(7);
/// If RabbitMQ delivers nothing for this long, another process's router is probably the active consumer, and takes care
/// of the events that the store did not accept.
const IDLE_AFTER: Duration = Duration::from_secs(10);
/// After this time without events, a proxy or Redis itself may have closed the connection of the appender.
const APPENDER_IDLE_AFTER: Duration = Duration::from_secs(1);
/// The shortest and longest delay before the store or RabbitMQ is tried again.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);

/// The settings of a router.
#[derive(Clone, Debug)]
pub struct Options {
    /// The index of the queue to consume.
    pub queue: usize,
    /// Maximum number of unacknowledged events (`RECADERO_AMQP_PREFETCH`). `prefetch.rs` has the default.
    pub prefetch: Option<u16>,
    /// Maximum body size (`RECADERO_MAX_EVENT_BYTES`).
    pub event_bytes_max: usize,
    /// The number of partitions (`RECADERO_PARTITIONS`).
    pub partitions: u16,
    /// The accepted event types.
    pub types: Arc<EventTypes>,
    /// The plans that include webhooks.
    pub plans: Plans,
    /// See [`STORE_WAIT_MAX`].
    pub store_wait_max: Duration,
    /// See [`WHOLE_LANES_MAX`].
    pub whole_lanes_max: usize,
    /// Seeds the jitter of the delays. Must differ between routers.
    pub seed: u64,
    /// What becomes of an event whose id is known with other content.
    pub id_conflicts: IdConflicts,
    /// Whether the archive gets the events that no endpoint wants.
    pub keeps_unrouted: bool,
}

/// What a router gets from outside.
pub struct Components {
    /// Provides the events.
    pub broker: Arc<dyn Broker>,
    /// Stores them.
    pub store: Arc<dyn AppendStore>,
    /// Where `recadero doctor` learns of a message that RabbitMQ cannot deliver.
    pub ephemeral_store: Arc<dyn EphemeralStore>,
    /// Is told of lanes that became ready.
    pub ready_notifier: Arc<dyn ReadyNotifier>,
    /// Shared with the routers of the process's other queues.
    pub intake_health: Arc<IntakeHealth>,
    /// Decides this process's share of the queues.
    pub routers: RouterCensus,
    /// No batch leaves while this is closed.
    pub gate: Gate,
    /// Dates rejected messages.
    pub clock: Clock,
    /// Receives telemetry events.
    pub telemetry: Telemetry,
}

/// Moves events from one queue to the store.
pub struct Router {
    broker: Arc<dyn Broker>,
    store: Arc<dyn AppendStore>,
    ready_notifier: Arc<dyn ReadyNotifier>,
    telemetry: Telemetry,
    options: Options,
    plans: PlansByType,
    routing_cache: RoutingCache,
    /// Taken out while in use. It is put back only after a success, because an appender must not be used after a
    /// failure or a cancelled call.
    appender: Option<Box<dyn Appender>>,
    /// When the last batch was stored.
    stored_at: Instant,
    quarantine: Quarantine,
    pause: Pause,
    condition_tally: Arc<ConditionTally>,
    persist_time: Duration,
    broker_backoff: Backoff,
    crashes: Crashes,
    intake_health: Arc<IntakeHealth>,
    ephemeral_store: Arc<dyn EphemeralStore>,
    routers: RouterCensus,
    gate: Gate,
    clock: Clock,
}

/// Why a session ended.
enum SessionEnd {
    Stopped,
    StoreUnavailable,
    /// RabbitMQ cannot deliver the next message; see `crashes.rs`.
    Blocked,
    Broker(BrokerError),
}

impl From<BrokerError> for SessionEnd {
    fn from(error: BrokerError) -> Self {
        Self::Broker(error)
    }
}

async fn until_may_leave(leaves_at: Option<Instant>, gate: &Gate) {
    Pause::wait_until(leaves_at).await;
    gate.until_open().await;
}

impl Router {
    /// Creates a router. It does nothing until [`Router::run`].
    pub fn new(options: Options, components: Components) -> Self {
        let Components {
            broker,
            store,
            ephemeral_store,
            ready_notifier,
            intake_health,
            routers,
            gate,
            clock,
            telemetry,
        } = components;
        let broker_backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX).with_jitter(options.seed);
        Self {
            broker,
            store,
            ready_notifier,
            telemetry,
            plans: PlansByType::new(&options.types, options.plans.clone()),
            routing_cache: RoutingCache::new(Arc::clone(&options.types)),
            options,
            appender: None,
            stored_at: Instant::now(),
            quarantine: Quarantine::default(),
            pause: Pause::default(),
            condition_tally: Arc::default(),
            persist_time: Duration::ZERO,
            broker_backoff,
            crashes: Crashes::default(),
            ephemeral_store,
            intake_health,
            routers,
            gate,
            clock,
        }
    }

    /// Runs until `stop` is cancelled, through all failures of RabbitMQ and the store. The current batch is then
    /// finished, unless the store does not accept it.
    pub async fn run(self, stop: CancellationToken) {
        let (tally, store) = (Arc::clone(&self.condition_tally), Arc::clone(&self.store));
        let ended = CancellationToken::new();
        let routing = async {
            self.route(stop).await;
            ended.cancel();
        };
        tokio::join!(routing, tally.run(&*store, &ended));
    }

    async fn route(mut self, stop: CancellationToken) {
        let mut rejecter = Rejecter::new(Arc::clone(&self.broker), self.prefetch().for_unstored(), self.options.seed);
        while !stop.is_cancelled() {
            match self.run_session_while_it_fits(&mut rejecter, &stop).await {
                SessionEnd::Stopped => {}
                SessionEnd::StoreUnavailable => self.await_store(&stop).await,
                SessionEnd::Blocked => {
                    self.intake_health.release_queue(self.options.queue);
                    self.intake_health.update_broker_detail(self.options.queue, Some(crashes::LIKELY_CAUSE.to_owned()));
                    let _ = stop.run_until_cancelled(crashes::store_cause(&*self.ephemeral_store)).await;
                    let _ = stop.run_until_cancelled(tokio::time::sleep(crashes::PAUSE)).await;
                }
                SessionEnd::Broker(error) => {
                    self.intake_health.release_queue(self.options.queue);
                    self.intake_health.update_broker(self.options.queue, Some(&error));
                    let delay = self.broker_backoff.next_delay();
                    let _ = stop.run_until_cancelled(tokio::time::sleep(delay)).await;
                }
            }
        }
    }

    /// The session ends in order when the queue is passed on. It also does when the default prefetch rises, because that of a
    /// consumer cannot change, and when the gate stays closed, before RabbitMQ's consumer timeout ends it.
    async fn run_session_while_it_fits(&mut self, rejecter: &mut Rejecter, stop: &CancellationToken) -> SessionEnd {
        let store = Arc::clone(&self.store);
        let sharing = Sharing {
            queue: self.options.queue,
            broker: Arc::clone(&self.broker),
            store: Arc::clone(&store),
            health: Arc::clone(&self.intake_health),
            routers: Arc::clone(&self.routers),
            telemetry: self.telemetry.clone(),
        };
        let Some(is_alone) = stop.run_until_cancelled(sharing.until_may_subscribe()).await else {
            return SessionEnd::Stopped;
        };
        let prefetch = self.prefetch();
        let has_risen = prefetch.until_above(prefetch.current(&*store), &*store);
        let (gate, wait_max) = (self.gate.clone(), self.options.store_wait_max);
        let stop_session = stop.child_token();
        let mut session = std::pin::pin!(self.run_session(rejecter, &stop_session));
        tokio::select! {
            biased;
            end = &mut session => return end,
            () = has_risen => stop_session.cancel(),
            () = sharing.until_must_pass_on(is_alone) => stop_session.cancel(),
            () = gate.until_closed_for(wait_max) => stop_session.cancel(),
        }
        let end = session.await;
        stop.run_until_cancelled(gate.until_open()).await;
        end
    }

    async fn run_session(&mut self, rejecter: &mut Rejecter, stop: &CancellationToken) -> SessionEnd {
        match self.subscribe(rejecter, stop).await {
            Ok(mut session) => {
                let end = self.consume_and_count_crashes(&mut session, stop).await;
                session.close().await;
                end
            }
            Err(end) => end,
        }
    }

    async fn subscribe<'a>(
        &mut self,
        rejecter: &'a mut Rejecter,
        stop: &CancellationToken,
    ) -> Result<Session<'a>, SessionEnd> {
        let queue = self.options.queue;
        let prefetch = self.prefetch().current(&*self.store);
        let subscribing = self.broker.subscribe(queue, prefetch);
        match stop.run_until_cancelled(subscribing).await {
            None => Err(SessionEnd::Stopped),
            Some(Err(error)) => Err(SessionEnd::Broker(error)),
            Some(Ok(subscription)) => {
                let context = Context {
                    queue,
                    prefetch: self.prefetch().for_unstored(),
                    broker: Arc::clone(&self.broker),
                    rejecter,
                    unknown_types: self.options.types.unknown(),
                    event_bytes_max: self.options.event_bytes_max,
                    clock: self.clock.clone(),
                    intake_health: Arc::clone(&self.intake_health),
                    telemetry: self.telemetry.clone(),
                };
                Ok(Session::new(subscription, context))
            }
        }
    }

    /// Reports the queue as connected, and consumes it. A blocked queue counts as connected only once its subscription lasts.
    async fn consume_and_count_crashes(&mut self, session: &mut Session<'_>, stop: &CancellationToken) -> SessionEnd {
        let began_at = Instant::now();
        let was_blocked = self.crashes.is_blocked();
        let queue = self.options.queue;
        let health = Arc::clone(&self.intake_health);
        let reporting = async {
            if was_blocked {
                tokio::time::sleep(crashes::PASSED_AFTER).await;
            }
            health.update_broker(queue, None);
            std::future::pending::<SessionEnd>().await
        };
        let end = tokio::select! {
            biased;
            end = reporting => end,
            end = self.consume(session, stop) => end,
        };
        let SessionEnd::Broker(error) = &end else { return end };
        self.crashes.record(error, began_at.elapsed());
        if self.crashes.is_blocked() { SessionEnd::Blocked } else { end }
    }

    async fn consume(&mut self, session: &mut Session<'_>, stop: &CancellationToken) -> SessionEnd {
        // `resume_at` is set while all buffered events have to wait for the end of a pause.
        let mut resume_at = None;
        let mut buffer = EventBuffer::new(self.options.whole_lanes_max, self.prefetch().for_unstored());
        let mut share_until = Instant::now();
        loop {
            if buffer.has_undecoded() {
                session.reject(buffer.extend(Vec::new(), &self.decoder()));
            }
            let waits_for_more = !buffer.is_empty() && buffer.has_few() && Instant::now() < share_until;
            let leaves_at = if waits_for_more { Some(share_until) } else { resume_at };
            let may_be_passive = self.intake_health.is_stopped(self.options.queue) && !session.has_unsynced();
            let incoming = tokio::select! {
                biased;
                () = stop.cancelled() => {
                    if waits_for_more {
                        let batch = Batch::of(buffer.take_batch(BATCH_MAX, &self.append_context()));
                        if let Err(end) = self.process_batch(session, batch, &mut buffer, stop).await {
                            return end;
                        }
                    }
                    return self.settle_all(session).await.err().unwrap_or(SessionEnd::Stopped);
                }
                // First, receive everything that has arrived, to give `take_batch` a choice.
                incoming = session.next(buffer.room()) => incoming,
                () = until_may_leave(leaves_at, &self.gate), if !buffer.is_empty() => {
                    let batch = Batch::of(buffer.take_batch(BATCH_MAX, &self.append_context()));
                    if batch.len() == 0 {
                        resume_at = self.pause.ends_at();
                        continue;
                    }
                    let left_at = Instant::now();
                    if let Err(end) = self.process_batch(session, batch, &mut buffer, stop).await {
                        return end;
                    }
                    // Events that are left over have waited already.
                    share_until = if buffer.is_empty() { left_at + APPEND_INTERVAL } else { left_at };
                    continue;
                }
                () = tokio::time::sleep(IDLE_AFTER), if may_be_passive => {
                    self.intake_health.release_queue(self.options.queue);
                    continue;
                }
            };
            let settled = match incoming {
                Ok(Incoming::Messages(messages)) => {
                    resume_at = None;
                    session.reject(buffer.extend(messages, &self.decoder()));
                    Ok(())
                }
                Ok(Incoming::Rejected(progress)) => self.settle_rejected(session, progress).await,
                Ok(Incoming::AckDue) => session.ack().await.map_err(SessionEnd::Broker),
                Ok(Incoming::Synced(synced)) => settle_synced(session, synced).await,
                Err(error) => Err(SessionEnd::Broker(error)),
            };
            match settled {
                Ok(()) => self.broker_backoff.reset(),
                Err(end) => return end,
            }
        }
    }

    async fn settle_rejected(&mut self, session: &mut Session<'_>, progress: Progress) -> Result<(), SessionEnd> {
        session.settle_rejected(progress).await?;
        Ok(session.ack().await?)
    }

    /// Acknowledges what can be acknowledged before the subscription ends.
    async fn settle_all(&mut self, session: &mut Session<'_>) -> Result<(), SessionEnd> {
        session.await_rejected().await?;
        await_synced(session).await?;
        Ok(session.ack().await?)
    }

    /// Processes one batch. Afterwards each of its events is back in the buffer, or it is settled: either stored or in
    /// `recadero.rejected`.
    async fn process_batch(
        &mut self,
        session: &mut Session<'_>,
        mut batch: Batch,
        buffer: &mut EventBuffer,
        stop: &CancellationToken,
    ) -> Result<(), SessionEnd> {
        loop {
            let sync = self.store_batch(session, &mut batch, buffer, stop).await?;
            buffer.put_back(batch.take_unfinished());
            if self.options.id_conflicts == IdConflicts::Reject {
                session.reject(batch.take_conflicts());
            }
            session.await_rejected().await?;
            session.reject_refused(batch.refused()).await?;
            let tags = batch.tags().collect();
            let settled = batch.advance();
            let released = self.quarantine.among(&settled);
            let reports = settled.into_iter().map(|item| item.into_report(&self.telemetry)).collect();
            match sync {
                Some(sync) => session.hold_until_synced(Stored { tags, reports }, sync).await?,
                None => session.ack_soon(Stored { tags, reports }).await?,
            }
            self.quarantine.release(&released);
            if batch.len() == 0 {
                return Ok(());
            }
        }
    }

    /// Stores a batch, or the part in front of a cut, and retries as often as necessary. Returns the sync that it has to wait for.
    async fn store_batch(
        &mut self,
        session: &mut Session<'_>,
        batch: &mut Batch,
        buffer: &mut EventBuffer,
        stop: &CancellationToken,
    ) -> Result<Option<DiskSync>, SessionEnd> {
        let mut deadline = std::pin::pin!(tokio::time::sleep(self.options.store_wait_max));
        let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX).with_jitter(self.options.seed);
        let sync = loop {
            let was_idle = self.appender.is_some() && self.stored_at.elapsed() >= APPENDER_IDLE_AFTER;
            let stored = {
                let mut storing = std::pin::pin!(self.append_and_persist(batch));
                loop {
                    tokio::select! {
                        biased;
                        // Receive no messages here. They stay in the broker's client until the append is done.
                        incoming = session.next(0) => match incoming? {
                            Incoming::Rejected(progress) => session.settle_rejected(progress).await?,
                            Incoming::AckDue => session.ack().await?,
                            Incoming::Synced(synced) => settle_synced(session, synced).await?,
                            Incoming::Messages(_) => {}
                        },
                        stored = &mut storing => break stored,
                        () = &mut deadline => break Err(StoreError::Unavailable("no response".to_owned())),
                    }
                }
            };
            let error = match stored {
                Ok(sync) => break sync,
                Err(error) => error,
            };
            // If the store has lost earlier batches, this one must not overtake them.
            await_synced(session).await?;
            if was_idle && matches!(error, StoreError::Unavailable(_)) {
                // Only a new connection shows whether the store is unavailable.
                self.appender = None;
                continue;
            }
            self.intake_health.update_store(self.options.queue, Some(&error));
            // Acknowledge settled messages now. Otherwise they would be redelivered if the subscription ends before the
            // store recovers.
            session.ack().await?;
            let mut delay = std::pin::pin!(tokio::time::sleep(backoff.next_delay()));
            loop {
                // More events are needed as control events, to find out whether the store works.
                if matches!(error, StoreError::Refused(_)) {
                    batch.extend(buffer.take_oldest(BATCH_MAX.saturating_sub(batch.len())));
                }
                tokio::select! {
                    biased;
                    () = stop.cancelled() => return Err(SessionEnd::Stopped),
                    () = &mut deadline => return Err(SessionEnd::StoreUnavailable),
                    () = &mut delay => break,
                    incoming = session.next(buffer.room()) => match incoming? {
                        Incoming::Messages(messages) => session.reject(buffer.extend(messages, &self.decoder())),
                        Incoming::Rejected(progress) => self.settle_rejected(session, progress).await?,
                        Incoming::AckDue => session.ack().await?,
                        Incoming::Synced(synced) => settle_synced(session, synced).await?,
                    },
                }
            }
        };
        self.stored_at = Instant::now();
        if sync.is_none() {
            self.intake_health.update_store(self.options.queue, None);
        }
        Ok(sync)
    }

    /// Appends the whole batch with one appender and waits until it is durable or lacks only a sync.
    async fn append_and_persist(&mut self, batch: &mut Batch) -> store::Result<Option<DiskSync>> {
        let context = AppendContext {
            store: &*self.store,
            routing_cache: &self.routing_cache,
            plans: &self.plans,
            ready_notifier: &*self.ready_notifier,
            telemetry: &self.telemetry,
            pause: &self.pause,
            condition_tally: &self.condition_tally,
            whole_lanes_max: self.options.whole_lanes_max,
            keeps_unrouted: self.options.keeps_unrouted,
            persist_time: self.persist_time,
        };
        loop {
            let mut refused =
                "the event is quarantined: a later event of its workspace may already be stored".to_owned();
            if !batch.has_quarantined(&self.quarantine) {
                let appender = match self.appender.take() {
                    Some(appender) => appender,
                    None => self.store.open_appender().await?,
                };
                match batch.append(&*appender, &context).await {
                    Ok(()) => {
                        let appended_at = Instant::now();
                        let sync = appender.persist().await?;
                        self.persist_time = appended_at.elapsed();
                        self.appender = Some(appender);
                        return Ok(sync);
                    }
                    Err(StoreError::Refused(detail)) => refused = detail,
                    Err(error) => return Err(error),
                }
            }
            if !batch.isolate_poison(&context, &mut self.quarantine).await? {
                return Err(StoreError::Refused(refused));
            }
        }
    }

    /// Waits until the store seems to accept writes again. Only the next batch shows whether it does.
    async fn await_store(&mut self, stop: &CancellationToken) {
        self.appender = None;
        let mut backoff = Backoff::new(BACKOFF_MIN, BACKOFF_MAX).with_jitter(self.options.seed);
        let store = Arc::clone(&self.store);
        let ready = async {
            loop {
                tokio::time::sleep(backoff.next_delay()).await;
                match (store.open_appender().await, store.memory_usage().await) {
                    (Ok(_), Ok(memory)) if memory.max == 0 || memory.used < memory.max => return,
                    _ => {}
                }
            }
        };
        let _ = stop.run_until_cancelled(ready).await;
    }

    fn prefetch(&self) -> Prefetch {
        Prefetch(self.options.prefetch)
    }

    fn append_context(&self) -> AppendContext<'_> {
        AppendContext {
            store: &*self.store,
            routing_cache: &self.routing_cache,
            plans: &self.plans,
            ready_notifier: &*self.ready_notifier,
            telemetry: &self.telemetry,
            pause: &self.pause,
            condition_tally: &self.condition_tally,
            whole_lanes_max: self.options.whole_lanes_max,
            keeps_unrouted: self.options.keeps_unrouted,
            persist_time: self.persist_time,
        }
    }

    fn decoder(&self) -> Decoder<'_> {
        Decoder {
            sources: self.broker.sources(),
            types: &self.options.types,
            event_bytes_max: self.options.event_bytes_max,
            partitions: self.options.partitions,
            traces: self.telemetry.traces(),
            now_ms: self.clock.unix_ms(),
        }
    }
}

/// Acknowledges events that are on disk. If they may be lost, the session ends, so that RabbitMQ delivers them again.
async fn settle_synced(session: &mut Session<'_>, synced: store::Result<Stored>) -> Result<(), SessionEnd> {
    session.report_store(synced.as_ref().err());
    match synced {
        Ok(stored) => Ok(session.ack_soon(stored).await?),
        Err(_) => {
            session.ack().await?;
            Err(SessionEnd::StoreUnavailable)
        }
    }
}

/// Waits until all stored events are on disk.
async fn await_synced(session: &mut Session<'_>) -> Result<(), SessionEnd> {
    while let Some(synced) = session.next_synced().await {
        settle_synced(session, synced).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
