//! Replays, on virtual time.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::settings::policy::Policy;
use recadero_core::store::replays::{Counts, Replay, ReplayFilter, ReplayState};
use recadero_core::store::restore::RestoreRequest;
use recadero_core::store::seek::Seek;
use recadero_core::store::{AdminStore, QueryStore, ReplayStore};

use crate::in_process_service::{InProcessService, Reply, advance, event_ids};

const MINUTE: Duration = Duration::from_secs(60);

fn replay_of_all() -> Replay {
    Replay {
        version: 1,
        id: "r".to_owned(),
        filter: ReplayFilter::default(),
        state: ReplayState::Running,
        created_ms: 0,
        matched: 20,
        resent: 0,
        gaps: Vec::new(),
        selection: Default::default(),
        progress: Default::default(),
        after: 0,
        until: 20,
    }
}

/// A service whose receiver refuses all events for ten minutes. They are dropped after their first attempt.
async fn service_with_outage() -> (InProcessService, WorkspaceId, EndpointId) {
    let policy = Policy { retry_delays: Vec::new(), ..Policy::default() };
    let service = InProcessService::new(policy, |request| {
        let status = if request.at < 10 * MINUTE { 400 } else { 200 };
        Reply::Status(status, Duration::from_millis(1))
    });
    let workspace = service.create_workspace("w").await;
    let endpoint = service.create_endpoint(&workspace, "a", 1).await;
    (service, workspace, endpoint)
}

#[tokio::test(start_paused = true)]
async fn a_replay_resends_events_in_their_old_order_a_few_at_a_time() {
    let (service, workspace, endpoint) = service_with_outage().await;
    for number in 0..20 {
        service.publish(&workspace, &format!("old-{number}"), 1).await;
    }
    advance(11 * MINUTE).await;
    assert_eq!(service.store.dropped(&workspace, &endpoint, Seek::First, 500).await.unwrap().len(), 20);
    let first = service.requests("a").len();
    assert!(service.store.put_replay(&workspace, &endpoint, &replay_of_all()).await.unwrap());
    advance(Duration::from_secs(5)).await;
    let old: Vec<String> = (0..20).map(|number| format!("old-{number}")).collect();
    assert_eq!(event_ids(&service.requests("a")[first..]), old);
    let replay = service.store.replay(&workspace, &endpoint).await.unwrap().unwrap();
    assert_eq!((replay.state, replay.resent), (ReplayState::Done, 20));
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_replay_resends_nothing_more() {
    let (service, workspace, endpoint) = service_with_outage().await;
    service.publish(&workspace, "old", 1).await;
    advance(11 * MINUTE).await;
    let first = service.requests("a").len();
    assert!(service.store.put_replay(&workspace, &endpoint, &replay_of_all()).await.unwrap());
    let cancelled = Replay { version: 2, state: ReplayState::Cancelled, ..replay_of_all() };
    assert!(service.store.put_replay(&workspace, &endpoint, &cancelled).await.unwrap());
    advance(MINUTE).await;
    assert_eq!(service.requests("a").len(), first);
    assert_eq!(service.store.dropped(&workspace, &endpoint, Seek::First, 500).await.unwrap().len(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_replay_of_both_sources_sends_the_older_events_and_leaves_the_others_to_the_archive() {
    let (service, workspace, endpoint) = service_with_outage().await;
    for id in ["older", "archived"] {
        service.publish(&workspace, id, 1).await;
        advance(6 * MINUTE).await;
    }
    let since_ms = Some(service.store.resendable(&workspace, &endpoint, 1, 1).await.unwrap()[0].received_ms);
    let first = service.requests("a").len();
    let filter = ReplayFilter { archive_since_ms: since_ms, ..ReplayFilter::default() };
    assert!(service.store.put_replay(&workspace, &endpoint, &Replay { filter, ..replay_of_all() }).await.unwrap());
    advance(MINUTE).await;
    assert_eq!(event_ids(&service.requests("a")[first..]), ["older"]);
    let replay = service.store.replay(&workspace, &endpoint).await.unwrap().unwrap();
    assert_eq!((replay.state, replay.resent, replay.after), (ReplayState::Running, 1, 0));
    assert_eq!(replay.filter, ReplayFilter { archive: true, since_ms, ..ReplayFilter::default() });
}

#[tokio::test(start_paused = true)]
async fn failed_copies_that_enable_restores_count_as_delivered() {
    let (service, workspace, endpoint) = service_with_outage().await;
    service.store.disable(&workspace, &endpoint).await.unwrap();
    for number in 0..50 {
        service.publish(&workspace, &format!("old-{number}"), 1).await;
    }
    advance(MINUTE).await;
    service.store.enable_fully(&workspace, &endpoint, true).await.unwrap();
    let replay = Replay { matched: 50, until: 50, ..replay_of_all() };
    assert!(service.store.put_replay(&workspace, &endpoint, &replay).await.unwrap());
    let counts = async || service.store.replay(&workspace, &endpoint).await.unwrap().unwrap().counts();
    advance(10 * MINUTE).await;
    assert!(service.store.endpoint(&workspace, &endpoint).await.unwrap().unwrap().disabled.is_some());
    let Counts { delivered: 0, failed: failed @ 1.., waiting, .. } = counts().await else {
        panic!("{:?}", counts().await)
    };
    assert_eq!(failed + waiting, 50);

    let request = RestoreRequest { below: None, limit: 100, only_counts: false };
    assert_eq!(service.store.restore(&workspace, &endpoint, request).await.unwrap().restored, failed);
    service.store.enable_fully(&workspace, &endpoint, false).await.unwrap();
    advance(10 * MINUTE).await;
    assert_eq!(counts().await, Counts { delivered: 50, ..Counts::default() });
}
