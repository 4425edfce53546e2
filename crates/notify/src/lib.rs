//! Sends the notices of the outbox by e-mail, to URLs and to RabbitMQ, each at least once.
//!
//! A notifier leases notices, sends them, and settles them, which records the result in the store. A notice is repeated
//! only if its notifier died, or lost the answer, before it could settle. Then the lease ends, and the notice is sent
//! again with the same id.
//!
//! A failed notice is retried for a day, and a message to RabbitMQ until it succeeds. These responses have their own
//! rules:
//!
//! - After 429 or 503 with `Retry-After`, the workspace's notices on that channel wait.
//! - After 410, or an error of Slack such as `channel_not_found`, the notice is given up.
//! - After SMTP 550, 551 or 553, the recipient is given up, unless the reply names a policy, the sender, a quota or
//!   relaying. Other SMTP errors are retried for the recipients that lack the e-mail.
//! - Without a final SMTP reply in time, the e-mail is sent once more, and then given up.
//!
//! An unavailable channel pauses for up to a minute. Notices are leased for a minute, so a notifier cannot wait RFC
//! 5321's ten minutes for a mail server's final reply. E-mails show no URL queries, headers or secrets.
//!
//! Rejected: sending from the task that disables the endpoint, because a crash would silence it.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod channel_backoff;
pub mod mail;
pub mod outcome;
mod owner_pace;
pub mod share;
pub mod smtp;
pub mod urls;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use channel_backoff::ChannelBackoff;
use futures_util::future::join_all;
use owner_pace::OwnerPace;
use recadero_core::attempts::attempt::Shortage;
use recadero_core::flow::backoff::Backoff;
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::{NoticeOutcome, Telemetry, TelemetryEvent};
use recadero_core::reporting::notice::{Channel, Notice, NoticeKind};
use recadero_core::store::notice_status::{self, NoticeStatus};
use recadero_core::store::outbox::{LeasedNotice, NOTICE_LEASE, NOTICE_PAUSE_MAX, NoticeResult};
use recadero_core::store::{Store, StoreError};
use share::Share;
use tokio::sync::{Notify, Semaphore};
use tokio_util::sync::CancellationToken;

/// The pause between two polls of a partition.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// The number of partitions that are polled in parallel.
const PARTITIONS_IN_PARALLEL: usize = 16;

/// The largest number of notices that a batch leases.
const BATCH_NOTICES_MAX: usize = 16;

/// The largest number of batches from one partition in a poll. Without it, an outbox that keeps growing would keep the
/// poll from ending.
const BATCHES_PER_POLL_MAX: usize = 64;

/// A batch starts no notice after this time, and returns those that are left.
const START_MAX: Duration = Duration::from_secs(15);
/// The time limit for sending one notice.
const SEND_MAX: Duration = Duration::from_secs(15);
/// The same two for e-mail. A server that scans a message can take long to confirm it.
const MAIL_START_MAX: Duration = Duration::from_secs(5);
const MAIL_SEND_MAX: Duration = Duration::from_secs(38);
/// The time limit for recording that a notice was sent or given up, with all retries.
const SETTLE_MAX: Duration = Duration::from_secs(15);
/// The time limit for keeping the result for the platform's support.
const KEEP_STATUS_MAX: Duration = Duration::from_secs(1);
// A batch ends well within its leases, so no other notifier sends what this one is still sending.
const _: () = {
    let left = NOTICE_LEASE.as_secs() - KEEP_STATUS_MAX.as_secs() - SETTLE_MAX.as_secs();
    assert!(
        START_MAX.as_secs() + SEND_MAX.as_secs() < left && MAIL_START_MAX.as_secs() + MAIL_SEND_MAX.as_secs() < left
    );
};

/// The time limit for recording any other result. Such a notice becomes due when its lease ends, even if nothing is
/// recorded.
const SETTLE_UNSENT_MAX: Duration = Duration::from_secs(1);

/// The pause before a result that the store did not accept is recorded again.
const SETTLE_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The pause after the first failure to send a notice. It doubles with each further failure, up to the maximum.
const RETRY_DELAY_FIRST: Duration = Duration::from_secs(1);
const RETRY_DELAY_MAX: Duration = NOTICE_PAUSE_MAX;

/// A notice to an owner that could not be sent for this long is given up.
const GIVE_UP_AFTER: Duration = Duration::from_secs(24 * 60 * 60);

/// How long a notice is postponed if this process could not send its request.
const SHORTAGE_DELAY: Duration = Duration::from_secs(5);

/// A way to send notices, such as e-mail or RabbitMQ.
#[async_trait]
pub trait NotificationChannel: Send + Sync {
    /// Sends a notice. `Ok` means that the mail server or broker has accepted it.
    ///
    /// The caller stops waiting after 15 seconds, or 38 for e-mail, and treats that as [`SendFailure::ChannelUnavailable`].
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure>;
}

/// Why a notice was not sent, with one line for the log.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SendFailure {
    /// The channel refused this notice, for example because a mailbox is full. The channel still works, so the notices of
    /// other workspaces are not delayed.
    #[error("{0}")]
    NoticeRefused(String),
    /// The same, and the receiver wants no notice of this workspace for this time.
    #[error("{0}")]
    Throttled(String, Duration),
    /// The channel would refuse this notice again, for example because its recipients do not exist. It is given up.
    #[error("{0}")]
    Undeliverable(String),
    /// The channel does not work, so any other notice would fail as well.
    #[error("{0}")]
    ChannelUnavailable(String),
    /// This process could not send a request. It does not count as a try.
    #[error("postponed for lack of {}", .0.as_str())]
    Postponed(Shortage),
}

impl SendFailure {
    /// The store has failed while a notice was being sent. If it has refused, only the data of this notice is damaged.
    fn of_store(error: StoreError) -> Self {
        match error {
            StoreError::Refused(_) => Self::NoticeRefused(error.to_string()),
            _ => Self::ChannelUnavailable(error.to_string()),
        }
    }
}

/// The result of sending a notice without a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SendResult {
    /// The channel has accepted the notice.
    Sent,
    /// The notice has no recipients on this channel. It is only logged.
    NoRecipients,
}

/// The notification channels of a process. If a channel is missing, its notices are only logged.
#[derive(Clone, Default)]
pub struct NotificationChannels {
    /// Messages on `recadero.outcomes`.
    pub amqp: Option<Arc<dyn NotificationChannel>>,
    /// E-mails to the addresses of the workspace.
    pub mail: Option<Arc<dyn NotificationChannel>>,
    /// Messages to URLs of the workspace.
    pub urls: Vec<(Channel, Arc<dyn NotificationChannel>)>,
}

impl NotificationChannels {
    fn get(&self, channel: Channel) -> Option<&Arc<dyn NotificationChannel>> {
        match channel {
            Channel::Amqp => self.amqp.as_ref(),
            Channel::Mail => self.mail.as_ref(),
            _ => self.urls.iter().find(|(known, _)| *known == channel).map(|(_, sender)| sender),
        }
    }
}

/// Sends the notices of its share of the partitions until `stop` is cancelled. Several processes may do so at the same time.
///
/// After `stop` it finishes the notices that are being sent, records their results and returns the other leased
/// notices. This takes about 55 seconds at worst, if the store hangs.
pub async fn run(
    partitions: u16,
    share: &dyn Share,
    store: Arc<dyn Store>,
    channels: NotificationChannels,
    telemetry: Telemetry,
    stop: CancellationToken,
) {
    let notifier = Notifier {
        store,
        channels,
        telemetry,
        backoff: ChannelBackoff::default(),
        owner_pace: OwnerPace::new(),
        stop: stop.clone(),
    };
    // Each partition has a loop of its own, so one with a slow URL does not delay the others.
    let permits = Semaphore::new(PARTITIONS_IN_PARALLEL);
    let due: Vec<Notify> = (0..partitions).map(|_| Notify::new()).collect();
    let send_until_stopped = async |(partition, due): (u16, &Notify)| {
        while stop.run_until_cancelled(due.notified()).await.is_some() {
            let sending = async {
                let _permit = permits.acquire().await;
                notifier.poll(Partition(partition)).await;
            };
            tokio::select! {
                biased;
                () = sending => {}
                () = keep_calling_for_help(share) => {}
            }
        }
    };
    let watch_until_stopped = async |group: Vec<Partition>| {
        while let Some(found) = stop.run_until_cancelled(notifier.worth_a_poll(&group, share)).await {
            found.into_iter().for_each(|partition| due[usize::from(partition.0)].notify_one());
            stop.run_until_cancelled(tokio::time::sleep(POLL_INTERVAL)).await;
        }
    };
    let mut groups: BTreeMap<u16, Vec<Partition>> = BTreeMap::new();
    for partition in (0..partitions).map(Partition) {
        groups.entry(notifier.store.call_group(partition)).or_default().push(partition);
    }
    let watches = join_all(groups.into_values().map(watch_until_stopped));
    futures_util::future::join(watches, join_all((0..partitions).zip(&due).map(send_until_stopped))).await;
}

/// Runs while a notifier is busy with a partition, whose further notices it cannot send meanwhile. It never returns.
async fn keep_calling_for_help(share: &dyn Share) {
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        share.call_for_help();
    }
}

struct Notifier {
    store: Arc<dyn Store>,
    channels: NotificationChannels,
    telemetry: Telemetry,
    backoff: ChannelBackoff,
    owner_pace: OwnerPace,
    stop: CancellationToken,
}

impl Notifier {
    /// The partitions of a call group that are in the share, and in which notices may be due.
    async fn worth_a_poll(&self, group: &[Partition], share: &dyn Share) -> Vec<Partition> {
        let polled: Vec<Partition> = group.iter().copied().filter(|partition| share.polls(*partition)).collect();
        // The question would cost as much as the poll.
        if polled.len() <= 1 {
            return polled;
        }
        match self.store.with_due_notices(&polled).await {
            // A damaged partition must not silence the others.
            Err(StoreError::Refused(_)) => polled,
            found => found.unwrap_or_default(),
        }
    }

    /// Sends the notices of a partition that are due.
    async fn poll(&self, partition: Partition) {
        for _ in 0..BATCHES_PER_POLL_MAX {
            if self.stop.is_cancelled() {
                return;
            }
            // The store's own telemetry reports an outage. The next poll tries again.
            let Ok(batch) = self.store.lease_notices(partition, BATCH_NOTICES_MAX).await else { return };
            if batch.is_empty() {
                return;
            }
            // A notice that was sent can make the next one of its endpoint due, so poll until none is left.
            self.send_batch(partition, batch).await;
        }
    }

    /// Sends and settles leased notices. URLs and mail servers can take long to answer, so the channels are served at the
    /// same time, and so is each notice for a URL.
    async fn send_batch(&self, partition: Partition, batch: Vec<LeasedNotice>) {
        let (to_urls, others): (Vec<_>, _) =
            batch.into_iter().partition(|leased| Channel::WITH_URL.contains(&leased.channel));
        let (mails, outcomes) = others.into_iter().partition(|leased| leased.channel == Channel::Mail);
        let to_urls = to_urls.into_iter().map(|leased| (vec![leased], START_MAX));
        let series = [(outcomes, START_MAX), (mails, MAIL_START_MAX)].into_iter().chain(to_urls);
        let sending = series.map(|(notices, start_max)| self.send_in_turn(partition, notices, start_max));
        join_all(sending).await;
    }

    /// Sends and settles notices one after the other. Those of an unavailable channel are postponed without an attempt.
    async fn send_in_turn(&self, partition: Partition, notices: Vec<LeasedNotice>, start_max: Duration) {
        let mut start_limit = std::pin::pin!(tokio::time::sleep(start_max));
        for leased in notices {
            let is_late = self.stop.is_cancelled() || futures_util::poll!(&mut start_limit).is_ready();
            let result = match self.backoff.remaining(leased.channel) {
                _ if is_late => NoticeResult::Postponed(Duration::ZERO),
                Some(pause) => NoticeResult::Postponed(pause),
                None => match self.owner_pace.admit(&leased.notice.workspace, leased.channel) {
                    Ok(()) => self.send(&leased).await,
                    Err(wait) => NoticeResult::Postponed(wait),
                },
            };
            self.settle(partition, &leased, result).await;
        }
    }

    /// Records the result for a notice. It retries, because a short outage of the store must not repeat a notice that
    /// was sent.
    async fn settle(
        &self,
        partition: Partition,
        LeasedNotice { notice, channel, .. }: &LeasedNotice,
        result: NoticeResult,
    ) {
        let settling = async {
            while let Err(error) = self.store.settle(partition, &notice.id, *channel, result).await {
                let Notice { id, workspace, endpoint, .. } = notice;
                tracing::warn!(%workspace, %endpoint, notice = id, %channel, %error, "could not record the result of a notice");
                tokio::time::sleep(SETTLE_RETRY_DELAY).await;
            }
        };
        let limit = if result == NoticeResult::Done { SETTLE_MAX } else { SETTLE_UNSENT_MAX };
        let _ = tokio::time::timeout(limit, settling).await;
    }

    async fn send(&self, leased: &LeasedNotice) -> NoticeResult {
        let LeasedNotice { notice, channel, tries } = leased;
        let send_max = if *channel == Channel::Mail { MAIL_SEND_MAX } else { SEND_MAX };
        let result = match self.channels.get(*channel) {
            Some(sender) => tokio::time::timeout(send_max, sender.send(notice)).await.unwrap_or_else(|_| {
                let detail = format!("timed out after {} s", send_max.as_secs());
                Err(match Channel::WITH_URL.contains(channel) {
                    // Only this URL is slow.
                    true => SendFailure::NoticeRefused(detail),
                    false => SendFailure::ChannelUnavailable(detail),
                })
            }),
            None => Ok(SendResult::NoRecipients),
        };
        let status = match &result {
            Ok(SendResult::Sent) => NoticeStatus::Sent,
            Ok(SendResult::NoRecipients) => NoticeStatus::NoRecipients,
            Err(SendFailure::Postponed(_)) => return NoticeResult::Postponed(SHORTAGE_DELAY),
            Err(_) => NoticeStatus::Failed,
        };
        // Without it, support only knows less. The store's own telemetry reports an outage.
        let recording = notice_status::record(&*self.store, notice, *channel, status);
        let _ = tokio::time::timeout(KEEP_STATUS_MAX, recording).await;
        match &result {
            Ok(SendResult::NoRecipients) | Err(SendFailure::Postponed(_)) => {}
            Ok(SendResult::Sent) | Err(SendFailure::NoticeRefused(_) | SendFailure::Undeliverable(_)) => {
                self.backoff.record_available(*channel);
            }
            Err(SendFailure::Throttled(_, wait)) => {
                self.owner_pace.pause(&notice.workspace, *channel, RETRY_DELAY_MAX.min(*wait));
            }
            Err(SendFailure::ChannelUnavailable(_)) => self.backoff.record_unavailable(*channel),
        }
        conclude(notice, *channel, *tries, result, &self.telemetry)
    }
}

/// Reports the result of sending a notice, and decides whether to send it again.
fn conclude(
    notice: &Notice,
    channel: Channel,
    tries: u32,
    result: Result<SendResult, SendFailure>,
    telemetry: &Telemetry,
) -> NoticeResult {
    let emit = |outcome, detail| {
        let Notice { id, workspace, endpoint, .. } = notice;
        telemetry.emit(&TelemetryEvent::Notice { id, workspace, endpoint, channel, outcome, detail });
    };
    match result {
        Ok(SendResult::NoRecipients) => {
            let Notice { id, kind, workspace, endpoint, reason, .. } = notice;
            let kind = kind.as_str();
            tracing::warn!(notice = id, %channel, kind, %workspace, %endpoint, reason, "notice has no recipients");
            NoticeResult::Done
        }
        Ok(SendResult::Sent) => {
            emit(NoticeOutcome::Sent, None);
            NoticeResult::Done
        }
        Err(failure) => {
            let delay = retry_delay(channel, tries).and_then(|delay| match &failure {
                SendFailure::Undeliverable(_) => None,
                SendFailure::Throttled(_, wait) => Some(delay.max(RETRY_DELAY_MAX.min(*wait))),
                _ => Some(delay),
            });
            let outcome = if delay.is_some() { NoticeOutcome::Failed } else { NoticeOutcome::GivenUp };
            let is_refused = matches!(failure, SendFailure::NoticeRefused(_) | SendFailure::Undeliverable(_));
            if is_refused && notice.kind == NoticeKind::Confirmation {
                // A customer's typing mistake must not raise the operator's alert. The customer sees it in the console.
                let Notice { id, workspace, .. } = notice;
                tracing::warn!(%workspace, notice = id, error = %failure, "e-mail to a new address refused");
            } else {
                emit(outcome, Some(&failure.to_string()));
            }
            delay.map_or(NoticeResult::Done, NoticeResult::Retry)
        }
    }
}

/// The pause after a notice could not be sent, given the number of earlier tries. `None` means that it is given up.
///
/// Messages to RabbitMQ are never given up, because programs rely on them.
fn retry_delay(channel: Channel, tries: u32) -> Option<Duration> {
    let mut backoff = Backoff::new(RETRY_DELAY_FIRST, RETRY_DELAY_MAX);
    let waited: Duration = (0..tries).map(|_| backoff.next_delay()).sum();
    (waited < GIVE_UP_AFTER || channel == Channel::Amqp).then(|| backoff.next_delay())
}

#[cfg(test)]
mod tests;
