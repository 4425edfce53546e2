//! One subscription and its unacknowledged messages.
//!
//! A session ends with its subscription, because the next one has other delivery tags. It also handles rejected
//! messages, so the router only deals with events.
//!
//! Rejected: starting the next append while an acknowledgement is being sent. It would save only the time of a write to
//! a socket.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::events::event_types::UnknownEventTypes;
use recadero_core::events::message::Message;
use recadero_core::flow::backoff::Backoff;
use recadero_core::messaging::broker::{Broker, Subscription};
use recadero_core::messaging::publisher::{BrokerError, OutgoingMessage};
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::store::StoreError;
use recadero_core::store::append::DiskSync;
use tokio::time::{Instant, sleep_until, timeout};

use crate::batch::Report;
use crate::intake_health::IntakeHealth;
use crate::rejecter::{BACKOFF_MIN, Progress, Rejected, Rejecter};
use crate::unacked::Unacked;
use crate::unsynced::{Stored, Unsynced};

/// How long it may take to publish an event that the store refuses. Later events wait for it. After that, RabbitMQ
/// dead-letters the event.
const REFUSED_WAIT_MAX: Duration = Duration::from_secs(10);

/// The minimum time between two acknowledgements of small batches. Each acknowledgement wakes the AMQP client's thread,
/// and makes a quorum queue write to its log.
pub(super) const ACK_INTERVAL: Duration = Duration::from_millis(10);

/// An acknowledgement is delayed only while fewer than `prefetch / PREFETCH_SHARE` messages are unacknowledged.
pub(super) const PREFETCH_SHARE: usize = 8;

/// What a session needs besides its subscription.
pub(super) struct Context<'a> {
    pub(super) queue: usize,
    /// The part of the prefetch that is for events that are not stored yet.
    pub(super) prefetch: u16,
    pub(super) broker: Arc<dyn Broker>,
    pub(super) rejecter: &'a mut Rejecter,
    pub(super) unknown_types: UnknownEventTypes,
    pub(super) event_bytes_max: usize,
    pub(super) clock: Clock,
    pub(super) intake_health: Arc<IntakeHealth>,
    pub(super) telemetry: Telemetry,
}

pub(super) struct Session<'a> {
    subscription: Box<dyn Subscription>,
    unacked: Unacked,
    /// Rejected messages that are published. They are acknowledged together with the next events.
    published: Vec<Rejected>,
    /// Why each ignored message is ignored. They are acknowledged together with the next events, too.
    ignored: Vec<String>,
    /// When [`ACK_INTERVAL`] has passed since the last acknowledgement.
    next_ack_at: Instant,
    /// Whether stored events wait for that time.
    is_ack_delayed: bool,
    /// Events whose acknowledgement is delayed. Their telemetry is emitted when it is sent.
    unreported: Vec<Report>,
    unsynced: Unsynced,
    context: Context<'a>,
}

/// The result of [`Session::next`].
pub(super) enum Incoming {
    Messages(Vec<Message>),
    /// To be passed to [`Session::settle_rejected`].
    Rejected(Progress),
    /// Stored events have waited long enough for [`Session::ack`].
    AckDue,
    /// The oldest events that waited for the disk are on it, or may be lost.
    Synced(Result<Stored, StoreError>),
}

impl<'a> Session<'a> {
    pub(super) fn new(subscription: Box<dyn Subscription>, context: Context<'a>) -> Self {
        context.intake_health.positions.subscribe(context.queue);
        Self {
            subscription,
            unacked: Unacked::default(),
            published: Vec::new(),
            ignored: Vec::new(),
            next_ack_at: Instant::now(),
            is_ack_delayed: false,
            unreported: Vec::new(),
            unsynced: Unsynced::default(),
            context,
        }
    }

    /// Waits for at most `limit` messages, until the state of rejected or unsynced messages changes, or until an
    /// acknowledgement is due. Cancel safe.
    pub(super) async fn next(&mut self, limit: usize) -> Result<Incoming, BrokerError> {
        let limit = if self.context.rejecter.is_full() { 0 } else { limit };
        tokio::select! {
            biased;
            progress = self.context.rejecter.next() => Ok(Incoming::Rejected(progress)),
            synced = self.unsynced.next(), if !self.unsynced.is_empty() => Ok(Incoming::Synced(synced)),
            () = sleep_until(self.next_ack_at), if self.is_ack_delayed => Ok(Incoming::AckDue),
            messages = next_messages(&mut *self.subscription, limit) => {
                let messages = messages?;
                self.unacked.extend(messages.iter().map(|message| message.tag));
                self.context.intake_health.positions.receive(self.context.queue, messages.len());
                self.context.intake_health.active_queues.record_message(self.context.queue);
                Ok(Incoming::Messages(messages))
            }
        }
    }

    /// Acknowledges stored events. Shortly after another acknowledgement, they wait until [`Incoming::AckDue`] and
    /// share the next one.
    ///
    /// Rejected messages never wait. If a refused event were redelivered, it could be stored behind later ones.
    pub(super) async fn ack_soon(&mut self, Stored { tags, reports }: Stored) -> Result<(), BrokerError> {
        let has_room = self.unacked.len() < usize::from(self.context.prefetch) / PREFETCH_SHARE;
        self.unacked.settle(tags);
        self.unreported.extend(reports);
        if has_room && self.published.is_empty() && Instant::now() < self.next_ack_at {
            self.is_ack_delayed = true;
            return Ok(());
        }
        self.ack().await
    }

    /// Holds stored events until [`Incoming::Synced`]. Rejected messages do not wait for that either.
    pub(super) async fn hold_until_synced(&mut self, stored: Stored, sync: DiskSync) -> Result<(), BrokerError> {
        self.unsynced.push(stored, sync);
        if self.published.is_empty() { Ok(()) } else { self.ack().await }
    }

    /// Waits for the next [`Incoming::Synced`] alone. `None` if no event waits for the disk.
    pub(super) async fn next_synced(&mut self) -> Option<Result<Stored, StoreError>> {
        if self.unsynced.is_empty() { None } else { Some(self.unsynced.next().await) }
    }

    pub(super) fn has_unsynced(&self) -> bool {
        !self.unsynced.is_empty()
    }

    /// Records that the store has made events durable, or why it has not.
    pub(super) fn report_store(&self, error: Option<&StoreError>) {
        self.context.intake_health.update_store(self.context.queue, error);
    }

    fn report_events(&mut self) {
        self.unreported.drain(..).for_each(|report| report.emit(self.context.queue, &self.context.telemetry));
    }

    /// Acknowledges the stored events that wait, before a step that can take long.
    async fn ack_delayed(&mut self) -> Result<(), BrokerError> {
        if self.is_ack_delayed { self.ack().await } else { Ok(()) }
    }

    /// Acknowledges the stored events that wait, and the rejected messages that are published.
    pub(super) async fn ack(&mut self) -> Result<(), BrokerError> {
        (self.next_ack_at, self.is_ack_delayed) = (Instant::now() + ACK_INTERVAL, false);
        let held = self.unacked.len();
        let acks = self.unacked.take_acks();
        let acked = held - self.unacked.len();
        if let Some(up_to) = acks.up_to {
            self.subscription.ack(up_to).await?;
        }
        if !acks.each.is_empty() {
            self.subscription.ack_each(&acks.each).await?;
        }
        self.context.intake_health.positions.leave(self.context.queue, acked);
        let published = std::mem::take(&mut self.published);
        self.record_rejected(&published);
        for detail in self.ignored.drain(..) {
            self.context.telemetry.emit(&TelemetryEvent::Ignored { detail: &detail });
        }
        self.report_events();
        Ok(())
    }

    /// Starts to publish messages that can never be delivered. Those of ignored types are only acknowledged.
    pub(super) fn reject(&mut self, mut rejected: Vec<Rejected>) {
        let sources = self.context.broker.sources();
        let is_ignored = |it: &mut Rejected| sources.discards(&it.message, &it.rejection, self.context.unknown_types);
        for ignored in rejected.extract_if(.., is_ignored) {
            let Context { event_bytes_max, telemetry, .. } = &self.context;
            let event_type = &ignored.message.published_type(sources, *event_bytes_max).unwrap_or_default();
            telemetry.emit(&TelemetryEvent::IgnoredType { event_type, exchange: ignored.message.source() });
            self.unacked.settle([ignored.message.tag]);
            self.ignored.push(ignored.rejection.detail);
            self.is_ack_delayed = true;
        }
        self.note_time(&mut rejected);
        self.context.rejecter.extend(rejected);
    }

    fn note_time(&self, rejected: &mut [Rejected]) {
        for Rejected { message, .. } in rejected {
            message.note_rejection(self.context.clock.unix_ms());
        }
    }

    /// Publishes events that the store refuses, and returns once all of them are published or dead-lettered. Only then
    /// may later events of their workspaces be stored, because a refused event must not follow them.
    pub(super) async fn reject_refused(&mut self, mut refused: Vec<Rejected>) -> Result<(), BrokerError> {
        if refused.is_empty() {
            return Ok(());
        }
        self.note_time(&mut refused);
        self.ack_delayed().await?;
        let messages: Vec<OutgoingMessage> =
            refused.iter().map(|refused| refused.message.to_rejected(&refused.rejection)).collect();
        let broker = Arc::clone(&self.context.broker);
        let publishing = async {
            let mut backoff = Backoff::new(BACKOFF_MIN, REFUSED_WAIT_MAX).with_jitter(0);
            while broker.reject(messages.clone()).await.is_err() {
                tokio::time::sleep(backoff.next_delay()).await;
            }
        };
        let published =
            self.context.rejecter.failure().is_none() && timeout(REFUSED_WAIT_MAX, publishing).await.is_ok();
        let progress = if published { Progress::Published(refused) } else { Progress::DeadLetter(refused) };
        self.settle_rejected(progress).await
    }

    /// Dead-letters the rejected messages that could not be published. Those that were published are acknowledged by
    /// the next [`Session::ack`].
    pub(super) async fn settle_rejected(&mut self, progress: Progress) -> Result<(), BrokerError> {
        let tags = |rejected: &[Rejected]| rejected.iter().map(|rejected| rejected.message.tag).collect::<Vec<_>>();
        match progress {
            Progress::Published(published) => {
                self.unacked.settle(tags(&published));
                self.published.extend(published);
            }
            Progress::DeadLetter(unpublished) => {
                let tags = tags(&unpublished);
                self.unacked.remove(&tags);
                self.subscription.dead_letter(&tags).await?;
                self.context.intake_health.positions.leave(self.context.queue, tags.len());
                self.record_rejected(&unpublished);
            }
            Progress::Delayed => {}
        }
        self.report_held();
        Ok(())
    }

    /// Called when messages have left the queue, so a redelivered message counts once.
    fn record_rejected(&self, rejected: &[Rejected]) {
        for Rejected { message, rejection } in rejected {
            let [workspace, event_id] = message.identify(self.context.broker.sources());
            self.context.telemetry.emit(&TelemetryEvent::Rejected {
                workspace: workspace.as_deref(),
                event_id: event_id.as_deref(),
                traceparent: message.as_published().traceparent,
                reason: rejection.reason.as_str(),
                detail: &rejection.detail,
            });
        }
    }

    fn report_held(&self) {
        let rejecter = &self.context.rejecter;
        self.context.intake_health.update_rejects(self.context.queue, rejecter.held(), rejecter.failure());
    }

    /// Waits for rejected messages that RabbitMQ is expected to confirm soon. One acknowledgement can then cover them
    /// and the events around them.
    pub(super) async fn await_rejected(&mut self) -> Result<(), BrokerError> {
        while self.context.rejecter.is_on_time() {
            self.ack_delayed().await?;
            let progress = self.context.rejecter.next().await;
            self.settle_rejected(progress).await?;
        }
        Ok(())
    }

    /// Ends the subscription. RabbitMQ redelivers the unacknowledged messages. A publish in progress is cancelled:
    /// nothing waits for its result, and it would occupy a channel until the next session.
    pub(super) async fn close(self) {
        self.context.rejecter.clear();
        self.report_held();
        self.context.intake_health.positions.unsubscribe(self.context.queue);
        self.context.intake_health.active_queues.record_end(self.context.queue);
        self.subscription.close().await;
    }
}

/// Returns messages if there is room. Otherwise only waits for the end of the subscription.
async fn next_messages(subscription: &mut dyn Subscription, room: usize) -> Result<Vec<Message>, BrokerError> {
    if room > 0 { subscription.next(room).await } else { Err(subscription.closed().await) }
}
