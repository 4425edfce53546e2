//! Sends notices over slow and broken channels, on virtual time.

use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeMap;
use std::ops::Range;

use parking_lot::Mutex;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Config;
use recadero_core::store::{AdminStore, OutboxStore};
use recadero_memory::store::MemoryStore;
use tokio::time::{Instant, sleep};

use super::*;

/// The share of a notifier that relies on no other.
struct Everything;

impl Share for Everything {
    fn polls(&self, _: Partition) -> bool {
        true
    }

    fn call_for_help(&self) {}
}

struct Virtual(Instant);

impl TimeSource for Virtual {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        Duration::from_secs(1_800_000_000) + self.0.elapsed()
    }
}

/// A channel that takes some time for each notice, and counts how often it has sent each.
struct SlowChannel {
    send_time: Duration,
    sent: Mutex<BTreeMap<String, usize>>,
}

impl SlowChannel {
    fn new(send_time: Duration) -> Arc<Self> {
        Arc::new(Self { send_time, sent: Mutex::default() })
    }

    fn sent_counts(&self) -> Vec<usize> {
        self.sent.lock().values().copied().collect()
    }
}

#[async_trait]
impl NotificationChannel for SlowChannel {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        sleep(self.send_time).await;
        *self.sent.lock().entry(notice.id.clone()).or_default() += 1;
        Ok(SendResult::Sent)
    }
}

/// A store with the notices of this many endpoints that were just disabled.
async fn store_with_disabled(count: usize) -> MemoryStore {
    let store = MemoryStore::new(Policy::default(), 1, Clock::new(Virtual(Instant::now())));
    disable_endpoints(&store, "acme", 0..count).await;
    store
}

async fn disable_endpoints(store: &MemoryStore, workspace: &str, numbers: Range<usize>) {
    let workspace = WorkspaceId::trusted(workspace);
    let config = Config::for_tests();
    for number in numbers {
        let endpoint = EndpointId::trusted(format!("ep_{number}"));
        store.put_endpoint(&workspace, &endpoint, &config).await.unwrap();
        assert!(store.disable(&workspace, &endpoint).await.unwrap().is_some());
    }
}

fn notifier(
    store: &MemoryStore,
    channel: &Arc<SlowChannel>,
    stop: &CancellationToken,
) -> impl Future<Output = ()> + use<> {
    let channels = NotificationChannels { amqp: Some(channel.clone()), mail: None, urls: Vec::new() };
    run(1, &Everything, Arc::new(store.clone()), channels, Telemetry::default(), stop.clone())
}

#[tokio::test(start_paused = true)]
async fn two_notifiers_send_each_notice_once_over_a_slow_channel() {
    for seconds in [1, 4, 14] {
        let store = store_with_disabled(40).await;
        let (channel, stop) = (SlowChannel::new(Duration::from_secs(seconds)), CancellationToken::new());
        let both = futures_util::future::join(notifier(&store, &channel, &stop), notifier(&store, &channel, &stop));
        tokio::join!(both, async {
            sleep(Duration::from_secs(40 * (seconds + 2) + 120)).await;
            stop.cancel();
        });
        assert_eq!(channel.sent_counts(), [1; 40], "{seconds} s each");
    }
}

#[tokio::test(start_paused = true)]
async fn a_stop_finishes_the_notice_in_progress_and_starts_no_other() {
    let store = store_with_disabled(40).await;
    let (slow, stop) = (SlowChannel::new(Duration::from_secs(4)), CancellationToken::new());
    tokio::join!(notifier(&store, &slow, &stop), async {
        sleep(Duration::from_secs(10)).await;
        stop.cancel();
    });
    assert_eq!(slow.sent_counts(), [1; 3], "two, and the one in progress");

    let (fast, stop) = (SlowChannel::new(Duration::ZERO), CancellationToken::new());
    tokio::join!(notifier(&store, &fast, &stop), async {
        sleep(Duration::from_secs(5)).await;
        stop.cancel();
    });
    assert_eq!(fast.sent_counts(), [1; 37], "the others are due at once, and the first three are not repeated");
}

#[tokio::test(start_paused = true)]
async fn a_channel_that_hangs_times_out_and_is_tried_again() {
    let store = store_with_disabled(1).await;
    let (hanging, stop) = (SlowChannel::new(NOTICE_LEASE * 10), CancellationToken::new());
    let started = Instant::now();
    tokio::join!(notifier(&store, &hanging, &stop), async {
        sleep(SEND_MAX + Duration::from_millis(100)).await;
        stop.cancel();
    });
    assert!(started.elapsed() < SEND_MAX + Duration::from_secs(1), "a stop waits no longer");
    let tries_of_due = async || {
        let leased = store.lease_notices(Partition(0), 16).await.unwrap();
        leased.iter().filter(|it| it.channel == Channel::Amqp).map(|it| it.tries).collect::<Vec<_>>()
    };
    assert!(tries_of_due().await.is_empty(), "it is not due before the retry delay");
    sleep(RETRY_DELAY_FIRST).await;
    assert_eq!(tries_of_due().await, [1u32]);
}

/// A channel that is unavailable for a number of calls. It remembers the ids that it has sent, in order.
struct RecoveringChannel(Mutex<(usize, Vec<String>)>);

#[async_trait]
impl NotificationChannel for RecoveringChannel {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let (failures_left, sent) = &mut *self.0.lock();
        if *failures_left > 0 {
            *failures_left -= 1;
            return Err(SendFailure::ChannelUnavailable("connection refused".to_owned()));
        }
        sent.push(notice.id.clone());
        Ok(SendResult::Sent)
    }
}

#[tokio::test(start_paused = true)]
async fn notices_of_an_endpoint_arrive_in_order_also_after_a_failure() {
    // The first notice is sent alone, the others in one batch. The failures affect the first one, or some of the batch.
    for (sent_before, failures) in [(0, 1), (1, 1), (1, 2)] {
        let store = store_with_disabled(1).await;
        let (workspace, endpoint) = (WorkspaceId::trusted("acme"), EndpointId::trusted("ep_0"));
        let mut recorded = vec!["disabled-ep_0-1".to_owned()];
        let failures_at_start = if sent_before == 0 { failures } else { 0 };
        let channel = Arc::new(RecoveringChannel(Mutex::new((failures_at_start, Vec::new()))));
        let stop = CancellationToken::new();
        let channels = NotificationChannels { amqp: Some(channel.clone()), mail: None, urls: Vec::new() };
        let running = run(1, &Everything, Arc::new(store.clone()), channels, Telemetry::default(), stop.clone());
        tokio::join!(running, async {
            if sent_before > 0 {
                sleep(Duration::from_millis(500)).await;
                channel.0.lock().0 = failures;
            }
            for epoch in (2..12).step_by(2) {
                store.enable_fully(&workspace, &endpoint, false).await.unwrap();
                store.disable(&workspace, &endpoint).await.unwrap();
                recorded.push(format!("enabled-ep_0-{epoch}"));
                recorded.push(format!("disabled-ep_0-{}", epoch + 1));
            }
            sleep(Duration::from_secs(60)).await;
            stop.cancel();
        });
        assert_eq!(channel.0.lock().1, recorded, "{sent_before} {failures}");
    }
}

#[tokio::test(start_paused = true)]
async fn support_sees_whether_the_owner_was_notified() {
    let store = store_with_disabled(1).await;
    let status = async || notice_status::find(&store, &EndpointId::trusted("ep_0"), 1, Channel::Mail).await.unwrap();
    let mail = Arc::new(RecoveringChannel(Mutex::new((1, Vec::new()))));
    let channels = NotificationChannels { amqp: None, mail: Some(mail.clone()), urls: Vec::new() };
    let stop = CancellationToken::new();
    assert_eq!(status().await, None);
    tokio::join!(run(1, &Everything, Arc::new(store.clone()), channels, Telemetry::default(), stop.clone()), async {
        sleep(Duration::from_millis(500)).await;
        assert_eq!(status().await, Some(NoticeStatus::Failed));
        sleep(Duration::from_secs(60)).await;
        assert_eq!(status().await, Some(NoticeStatus::Sent));
        stop.cancel();
    });
}

/// Fails to send the notices of the workspace "failing", and sends those of others.
struct FailingForOne(SendFailure, Arc<SlowChannel>);

#[async_trait]
impl NotificationChannel for FailingForOne {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        if notice.workspace.as_str() == "failing" { Err(self.0.clone()) } else { self.1.send(notice).await }
    }
}

/// Runs a notifier for ten seconds. A thousand e-mails of one workspace fail, and another workspace has one notice.
/// Returns how many notices were sent by e-mail and over AMQP.
async fn sent_beside_a_thousand_failures(failure: SendFailure) -> (usize, usize) {
    let store = MemoryStore::new(Policy::default(), 1, Clock::new(Virtual(Instant::now())));
    disable_endpoints(&store, "failing", 0..1_000).await;
    disable_endpoints(&store, "other", 1_000..1_001).await;
    let (mail, amqp) = (SlowChannel::new(Duration::ZERO), SlowChannel::new(Duration::ZERO));
    let channels = NotificationChannels {
        amqp: Some(amqp.clone()),
        mail: Some(Arc::new(FailingForOne(failure, mail.clone()))),
        urls: Vec::new(),
    };
    let stop = CancellationToken::new();
    tokio::join!(run(1, &Everything, Arc::new(store), channels, Telemetry::default(), stop.clone()), async {
        sleep(Duration::from_secs(10)).await;
        stop.cancel();
    });
    (mail.sent_counts().len(), amqp.sent_counts().len())
}

#[tokio::test(start_paused = true)]
async fn refused_notices_do_not_delay_those_of_other_workspaces() {
    let failure = SendFailure::NoticeRefused("no such user".to_owned());
    assert_eq!(sent_beside_a_thousand_failures(failure).await.0, 1);
}

#[tokio::test(start_paused = true)]
async fn an_unavailable_channel_does_not_delay_the_other_one() {
    let failure = SendFailure::ChannelUnavailable("connection refused".to_owned());
    assert_eq!(sent_beside_a_thousand_failures(failure).await.1, 1_001);
}

#[tokio::test(start_paused = true)]
async fn the_e_mails_of_a_workspace_are_rate_limited() {
    let store = store_with_disabled(200).await;
    let (mail, stop) = (SlowChannel::new(Duration::ZERO), CancellationToken::new());
    let channels = NotificationChannels { amqp: None, mail: Some(mail.clone()), urls: Vec::new() };
    tokio::join!(run(1, &Everything, Arc::new(store), channels, Telemetry::default(), stop.clone()), async {
        sleep(Duration::from_secs(20)).await;
        assert_eq!(mail.sent_counts().len(), 60);
        sleep(Duration::from_secs(600)).await;
        stop.cancel();
    });
    assert_eq!(mail.sent_counts(), [1; 200]);
}

#[test]
fn retry_delays_grow_and_an_e_mail_is_given_up_after_a_day() {
    assert_eq!(retry_delay(Channel::Mail, 0), Some(Duration::from_secs(1)));
    assert_eq!(retry_delay(Channel::Mail, 3), Some(Duration::from_secs(8)));
    assert_eq!(retry_delay(Channel::Mail, 20), Some(RETRY_DELAY_MAX));
    assert_eq!(retry_delay(Channel::Mail, 200), None);
    assert_eq!(retry_delay(Channel::Amqp, 200), Some(RETRY_DELAY_MAX), "a message to RabbitMQ is never given up");
}

/// One of several partitions. It counts the calls for help.
struct OnePartition(Partition, Mutex<usize>);

impl Share for OnePartition {
    fn polls(&self, partition: Partition) -> bool {
        partition == self.0
    }

    fn call_for_help(&self) {
        *self.1.lock() += 1;
    }
}

#[tokio::test(start_paused = true)]
async fn a_notifier_sends_the_notices_of_its_share_and_calls_for_help_while_one_is_slow() {
    for (send_ms, calls) in [(500, 0), (3_500, 3)] {
        let store = MemoryStore::new(Policy::default(), 64, Clock::new(Virtual(Instant::now())));
        disable_endpoints(&store, "acme", 0..1).await;
        disable_endpoints(&store, "other", 1..2).await;
        let share = OnePartition(Partition::of(&WorkspaceId::trusted("acme"), 64), Mutex::default());
        let channel = SlowChannel::new(Duration::from_millis(send_ms));
        let channels = NotificationChannels { amqp: Some(channel.clone()), ..NotificationChannels::default() };
        let stop = CancellationToken::new();
        let running = run(64, &share, Arc::new(store), channels, Telemetry::default(), stop.clone());
        tokio::join!(running, async {
            sleep(Duration::from_secs(60)).await;
            stop.cancel();
        });
        assert_eq!(channel.sent_counts(), [1], "the other partition is left to others");
        assert_eq!(*share.1.lock(), calls);
    }
}
