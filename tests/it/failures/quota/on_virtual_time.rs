//! What does not happen at the limit of the error quota, on virtual time.

use std::time::Duration;

use recadero_core::ids::WorkspaceId;
use recadero_core::settings::policy::Policy;
use recadero_core::store::QueryStore;

use crate::in_process_service::{InProcessService, Reply, advance};

/// Long enough for all retries, and shorter than the window of the quota.
const SETTLE_TIME: Duration = Duration::from_secs(5 * 60);

/// A service whose receivers always fail. Each event has two attempts.
fn failing_service() -> InProcessService {
    let policy = Policy { retry_delays: vec![Duration::from_millis(5)], ..Policy::default() };
    InProcessService::new(policy, |_| Reply::Status(503, Duration::from_millis(1)))
}

async fn publish_and_settle(service: &InProcessService, workspace: &WorkspaceId, ids: impl IntoIterator<Item = u32>) {
    for id in ids {
        service.publish(workspace, &id.to_string(), 1).await;
    }
    advance(SETTLE_TIME).await;
}

async fn count_disabled(service: &InProcessService, workspace: &WorkspaceId) -> usize {
    service.store.endpoints(workspace).await.unwrap().iter().filter(|endpoint| endpoint.disabled.is_some()).count()
}

#[tokio::test(start_paused = true)]
async fn an_endpoint_stays_enabled_after_30_failures() {
    let service = failing_service();
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 1).await;
    publish_and_settle(&service, &workspace, 1..=15).await;
    assert_eq!(service.store.quota(&workspace).await.unwrap().used, 30);
    assert_eq!(count_disabled(&service, &workspace).await, 0);
}

#[tokio::test(start_paused = true)]
async fn no_process_starts_an_attempt_after_the_31st_failure() {
    let mut service = failing_service();
    service.start_process("two");
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 1).await;
    publish_and_settle(&service, &workspace, 1..=19).await;
    assert_eq!(count_disabled(&service, &workspace).await, 1);
    assert_eq!(service.requests("a").len(), 31);
}
