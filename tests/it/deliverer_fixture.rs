//! The real binary as deliverer and API, without RabbitMQ. The test appends events to the store itself.

use std::sync::Arc;

use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::Policy;
use recadero_redis::{Access, Durability, Encryption, Options, RedisStore};
use serde_json::{Value, json};

use crate::faults::installation::{Installation, metric, set_plan};
use crate::rig::ports::Port;
use crate::rig::recadero::Process;
use crate::rig::{TIMEOUT, until};
use crate::store::store_fixture::StoreFixture;

const PARTITIONS: u16 = 16;

pub struct DelivererFixture {
    pub process: Process,
    store: StoreFixture,
    /// Nothing listens here.
    _broker: Port,
}

/// A Redis key in the partition of a workspace.
pub fn key(workspace: &str, name: &str) -> String {
    format!("recadero:{{p{:04}}}:{name}", partition_of(workspace))
}

pub fn partition_of(workspace: &str) -> u16 {
    Partition::of(&WorkspaceId::trusted(workspace), PARTITIONS).0
}

impl DelivererFixture {
    pub async fn start(redis_url: &str, variables: &[(&str, &str)]) -> Self {
        let broker = Port::take();
        let installation = Installation::new(redis_url, &format!("amqp://127.0.0.1:{}", broker.number()))
            .with("RECADERO_ROLES", "deliverer,api")
            .with("RECADERO_PARTITIONS", &PARTITIONS.to_string());
        let process = variables.iter().fold(installation, |it, (name, value)| it.with(name, value)).serve().await;
        let options = Options {
            url: redis_url.to_owned(),
            prefix: "recadero".to_owned(),
            partitions: PARTITIONS,
            durability: Durability::Memory,
            policy: Policy::default(),
            encryption: Encryption::default(),
            access: Access::default(),
        };
        let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.unwrap();
        Self { process, store: StoreFixture::with_store(Arc::new(store), Policy::default()).await, _broker: broker }
    }

    /// Creates an endpoint that subscribes to all events. Returns its path in the API.
    pub async fn create_endpoint(&self, workspace: &str, mut settings: Value) -> String {
        set_plan(&self.process, workspace).await;
        settings["events"] = json!(["*"]);
        let path = format!("/v1/workspaces/{workspace}/endpoints");
        format!("{path}/{}", self.post(&path, settings).await["id"].as_str().unwrap())
    }

    pub async fn publish(&self, workspace: &str, id: &str) {
        self.store.append(&[self.store.event(workspace, id, None).await]).await;
    }

    pub async fn post(&self, path: &str, body: Value) -> Value {
        let (status, body) = self.process.api("POST", path, Some(&body)).await;
        assert!((200..300).contains(&status), "{path}: {status} {body}");
        body
    }

    /// Waits until the API answers, and its answer is accepted.
    pub async fn until_answer(&self, what: &str, path: &str, accepts: impl Fn(&Value) -> bool) {
        until(
            what,
            TIMEOUT,
            async || matches!(self.process.api("GET", path, None).await, (200, body) if accepts(&body)),
        )
        .await;
    }

    pub async fn until_metric(&self, name: &str, labels: &str, accepts: impl Fn(f64) -> bool) {
        until(&format!("{name} {labels}"), TIMEOUT, async || accepts(metric(&self.process, name, labels).await)).await;
    }
}
