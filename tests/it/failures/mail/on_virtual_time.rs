//! The causes that an e-mail lists, and how long it is retried, on virtual time.

use recadero_core::ids::Partition;
use recadero_core::store::short_forms::ShortForms;
use recadero_notify::share::Share;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::reporting::notice::{Channel, Notice, NoticeKind, WarningCause};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::policy::Policy;
use recadero_core::store::records::Workspace;
use recadero_core::store::{AdminStore, QueryStore};
use recadero_memory::store::MemoryStore;
use recadero_notify::mail::{EmailBody, EmailWriter};
use recadero_notify::{NotificationChannel, NotificationChannels, SendFailure, SendResult};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::fixtures::endpoint_config;
use crate::in_process_service::{InProcessService, PARTITIONS, Reply, VirtualTime, advance};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

async fn set_recipients(store: &MemoryStore, workspace: &WorkspaceId) {
    let notify = vec!["ana@acme.test".to_owned()];
    let record = Workspace { plan: "advanced".to_owned(), notify, ..Workspace::default() };
    store.put_workspace(workspace, &record).await.unwrap();
}

/// The e-mail for an endpoint that the quota has just disabled.
async fn email(service: &InProcessService, workspace: &WorkspaceId, endpoint: &EndpointId) -> EmailBody {
    let attempts = service.store.attempts(workspace, endpoint, None, 1).await.unwrap();
    let notice = Notice {
        id: "disabled-ep_a-1".to_owned(),
        kind: NoticeKind::Disabled,
        at_ms: attempts[0].at_ms,
        workspace: workspace.clone(),
        endpoint: endpoint.clone(),
        event: None,
        reason: "quota".to_owned(),
        cause: None,
        count: None,
        audit: None,
    };
    let (store, policy) = (Arc::new(service.store.clone()), Arc::new(service.policy.clone()));
    EmailWriter { clock: service.clock.clone(), store, policy, public_url: None, platform: "Chatly".to_owned() }
        .write(&notice)
        .await
        .unwrap()
        .expect("the workspace has recipients")
        .1
}

#[tokio::test(start_paused = true)]
async fn an_e_mail_counts_the_causes_in_the_window() {
    let mut policy = Policy { retry_delays: Vec::new(), ..Policy::default() };
    (policy.quota.limit, policy.limits.log_attempts) = (10_000, 5_000);
    let service = InProcessService::new(policy, |request| match request.event.split_once('-').unwrap().0 {
        "old" => Reply::Status(404, Duration::ZERO),
        "new" => Reply::Status(503, Duration::ZERO),
        _ => Reply::Status(200, Duration::ZERO),
    });
    let workspace = service.create_workspace("w").await;
    set_recipients(&service.store, &workspace).await;
    let endpoint = service.create_endpoint(&workspace, "a", 1).await;
    let publish = async |kind: &str, count: u64| {
        for number in 0..count {
            service.publish(&workspace, &format!("{kind}-{number}"), 1).await;
        }
        advance(Duration::from_secs(60)).await;
    };
    publish("old", 100).await;
    advance(Duration::from_secs(20 * 60)).await;
    publish("new", 600).await;
    publish("fine", 700).await;
    let now = email(&service, &workspace, &endpoint).await.text;
    assert!(now.contains("600 × HTTP 503") && now.contains("100 × HTTP 404"), "{now}");

    // The attempts fill more than one page of the log, and the oldest failures have left the window.
    advance(Duration::from_secs(15 * 60)).await;
    publish("fine-too", 1).await;
    let later = email(&service, &workspace, &endpoint).await.text;
    assert!(later.contains("600 × HTTP 503") && !later.contains("404"), "{later}");
}

#[tokio::test(start_paused = true)]
async fn a_channel_that_is_hours_behind_gets_a_short_e_mail_with_the_remedy_that_it_can_use() {
    for (status, locale, expected) in [
        (202, "en", ["New events arrive about 3 hours late.", "Select fewer event types", "Speed up deliveries"]),
        (202, "es", ["un retraso aproximado de 3 horas.", "Selecciona menos tipos", "Acelerar las entregas"]),
        (429, "en", ["HTTP 429", "Select fewer event types", "Speed up deliveries"]),
    ] {
        let service =
            InProcessService::new(Policy::default(), move |_| Reply::Status(status, Duration::from_millis(300)));
        let workspace = service.create_workspace("w").await;
        let notify = vec!["ana@acme.test".to_owned()];
        let record =
            Workspace { plan: "advanced".to_owned(), notify, locale: locale.to_owned(), ..Workspace::default() };
        service.store.put_workspace(&workspace, &record).await.unwrap();
        let endpoint = service.create_endpoint(&workspace, "a", 1).await;
        let mut config = service.store.endpoint(&workspace, &endpoint).await.unwrap().unwrap().config;
        config.version += 1;
        config.format = BodyFormat::Teams;
        config.url = "https://prod-1.westus.logic.azure.com/workflows/a".to_owned();
        service.store.put_endpoint(&workspace, &endpoint, &config).await.unwrap();
        for number in 0..900 {
            service.publish(&workspace, &format!("e-{number}"), number).await;
        }
        advance(Duration::from_secs(60 * 60)).await;
        assert!(service.broker.outcomes().is_empty());
        advance(Duration::from_secs(4 * 60)).await;
        let [outcome] = &service.broker.outcomes()[..] else { panic!("{:?}", service.broker.outcomes()) };
        let body: serde_json::Value = serde_json::from_slice(&outcome.body).unwrap();
        assert_eq!((outcome.routing_key.as_str(), body["reason"].as_str()), ("endpoint.warning", Some("behind")));
        let notice = Notice {
            id: outcome.properties.message_id.clone().unwrap(),
            kind: NoticeKind::Warning,
            at_ms: service.clock.unix_ms(),
            workspace,
            endpoint,
            event: None,
            reason: "behind".to_owned(),
            cause: body["cause"].as_str().and_then(WarningCause::parse),
            count: body["count"].as_u64(),
            audit: None,
        };

        let writer = EmailWriter {
            clock: service.clock.clone(),
            store: Arc::new(service.store.clone()),
            policy: Arc::new(service.policy.clone()),
            public_url: Some("https://hooks.example".parse().unwrap()),
            platform: "Chatly".to_owned(),
        };
        let email = writer.write(&notice).await.unwrap().expect("recipients").1;
        println!("{}\n{}", email.subject, email.text);
        assert!(expected.iter().all(|words| email.html.contains(words)), "{}", email.html);
        let link = email.link.unwrap();
        assert!(link.ends_with("/speed-up"), "{link}");
        let (before_button, _) = email.text.split_once(&link).unwrap();
        assert!(before_button.split_whitespace().count() <= 80, "{before_button}");
        service.stop();
    }
}

/// A channel that is always unavailable. It remembers when it was tried.
#[derive(Default)]
struct Unavailable(Mutex<Vec<Instant>>);

#[async_trait]
impl NotificationChannel for Unavailable {
    async fn send(&self, _: &Notice) -> Result<SendResult, SendFailure> {
        self.0.lock().unwrap().push(Instant::now());
        Err(SendFailure::ChannelUnavailable("connection refused".to_owned()))
    }
}

#[derive(Default)]
struct Outcomes(Mutex<Vec<String>>);

impl Sink for Outcomes {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if let TelemetryEvent::Notice { id, channel: Channel::Mail, outcome, .. } = event {
            self.0.lock().unwrap().push(format!("{} {id}", outcome.as_str()));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_e_mail_that_cannot_be_sent_is_retried_for_a_day() {
    let store = MemoryStore::new(Policy::default(), PARTITIONS, VirtualTime::clock());
    let workspace = WorkspaceId::parse("w").unwrap();
    set_recipients(&store, &workspace).await;
    let endpoint = EndpointId::trusted("ep_a");
    store.put_endpoint(&workspace, &endpoint, &endpoint_config(1, 1)).await.unwrap();
    store.disable(&workspace, &endpoint).await.unwrap();

    let (unavailable, outcomes) = (Arc::new(Unavailable::default()), Arc::new(Outcomes::default()));
    let channels = NotificationChannels { amqp: None, mail: Some(unavailable.clone()), urls: Vec::new() };
    let telemetry = Telemetry::new([outcomes.clone() as Arc<dyn Sink>]);
    let stop = CancellationToken::new();
    tokio::spawn(recadero_notify::run(PARTITIONS, &Everything, Arc::new(store), channels, telemetry, stop.clone()));
    let started = Instant::now();
    advance(2 * DAY).await;
    stop.cancel();

    let tries = unavailable.0.lock().unwrap().clone();
    let pauses: Vec<_> = tries.windows(2).map(|pair| (pair[1] - pair[0]).as_secs()).collect();
    assert!(pauses[..9].windows(2).all(|pair| pair[0] < pair[1]), "the pauses grow: {pauses:?}");
    let lasted = tries.last().unwrap().duration_since(started);
    assert!(lasted >= DAY && lasted < DAY + Duration::from_secs(60 * 60), "{lasted:?}");
    let outcomes = outcomes.0.lock().unwrap();
    let (last, before) = outcomes.split_last().unwrap();
    assert_eq!(last, "given_up disabled-ep_a-1");
    assert!(before.len() == tries.len() - 1 && before.iter().all(|outcome| outcome == "failed disabled-ep_a-1"));
}

/// The share of a notifier that relies on no other.
struct Everything;

impl Share for Everything {
    fn polls(&self, _: Partition) -> bool {
        true
    }

    fn call_for_help(&self) {}
}
