//! A backlog in several lane generations passes between two releases.

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::Policy;
use recadero_core::store::MaintenanceStore;
use recadero_redis::{Encryption, Options as StoreOptions, RedisStore};
use serde_json::json;

use super::binary;
use crate::faults::installation::{Installation, backlog, create_endpoint, set_plan, until_idle};
use crate::faults::ledger::Ledger;
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, ms};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, Process};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::store::backends::redis_options;

/// The events for each of the two numbers of lanes.
const EVENTS: usize = 300;

/// A disabled endpoint to which the previous release has appended events, first for one lane and then for eight. No
/// deliverer runs, so none has moved.
struct TwoGenerations {
    redis: Redis,
    _rabbit: Rabbit,
    receiver: Receiver,
    installation: Installation,
    old: Process,
    endpoint: String,
    ledger: Ledger,
}

impl TwoGenerations {
    async fn start() -> Self {
        let program = binary("RECADERO_TEST_OLD").expect("RECADERO_TEST_OLD names the previous release");
        let receiver = Receiver::start(|_| Response::ok().after(ms(5))).await;
        let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
        let installation = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_GENTLE_ENABLE", "false");
        let mut variables = installation.variables();
        variables.push(("RECADERO_ROLES", "api,router"));
        let old = Process::serve_with_program(&program, &variables).await;
        set_plan(&old, "w0").await;
        let endpoint = create_endpoint(&old, "w0", &format!("{}/w0", receiver.url()), 1).await;
        let path = format!("/v1/workspaces/w0/endpoints/{endpoint}");
        assert_eq!(old.api("POST", &format!("{path}/disable"), None).await.0, 200);
        let mut ledger = Ledger::default();
        for (lanes, id_prefix) in [(1, "a"), (8, "b")] {
            assert_eq!(old.api("PATCH", &path, Some(&json!({"lanes": lanes}))).await.0, 200);
            let plan = TrafficPlan { contacts: 37, id_prefix, ..TrafficPlan::new(1, EVENTS) };
            ledger.0.extend(Traffic::start(rabbit.url(), plan).finish().await.0);
            until("the events wait", TIMEOUT, async || backlog(&old, 0).await == ledger.0.len() as u64).await;
        }
        Self { redis, _rabbit: rabbit, receiver, installation, old, endpoint, ledger }
    }

    async fn assert_delivered_in_order_by(&self, process: &Process) {
        let path = format!("/v1/workspaces/w0/endpoints/{}/enable", self.endpoint);
        assert_eq!(process.api("POST", &path, None).await.0, 200);
        until_idle(process, 1).await;
        assert_eq!(self.ledger.verify(&self.receiver, &[8]).repeats, 0);
    }

    /// How many events arrived before the first one that was overtaken.
    fn events_in_one_order(&self) -> usize {
        let requests = self.receiver.requests();
        let numbers = requests.iter().map(|it| it.header("x-webhook-sequence").unwrap().parse::<usize>().unwrap());
        numbers.zip(1..).take_while(|(number, position)| number == position).count()
    }
}

#[ignore = "needs the binary of the previous release: run tests/tools/upgrade"]
#[tokio::test]
async fn the_previous_release_delivers_a_half_moved_backlog_in_order() {
    let backlog = TwoGenerations::start().await;
    let options = StoreOptions {
        prefix: "recadero".to_owned(),
        partitions: PARTITIONS.parse().unwrap(),
        encryption: Encryption::default(),
        ..redis_options(&backlog.redis, Policy::default())
    };
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.unwrap();
    let (workspace, endpoint) = (WorkspaceId::trusted("w0"), EndpointId::trusted(backlog.endpoint.as_str()));
    assert_eq!(store.move_backlog(&workspace, &endpoint, EVENTS / 2).await.unwrap().moved, EVENTS as u64 / 2);
    drop(store);
    // The previous release must not resize the lanes that have the moved events.
    let path = format!("/v1/workspaces/w0/endpoints/{endpoint}");
    assert_eq!(backlog.old.api("PATCH", &path, Some(&json!({"lanes": 3}))).await.0, 200);
    let program = binary("RECADERO_TEST_OLD").unwrap();
    let deliverer = Process::serve_with_program(&program, &backlog.installation.variables()).await;
    backlog.assert_delivered_in_order_by(&deliverer).await;
}

#[ignore = "needs the binary of the previous release: run tests/tools/upgrade"]
#[tokio::test]
async fn a_backlog_in_two_generations_of_the_previous_release_is_moved_and_arrives_whole() {
    let mut backlog = TwoGenerations::start().await;
    assert_eq!(backlog.old.term(TIMEOUT).await, 0);
    let new = backlog.installation.serve().await;
    until("the events have moved", TIMEOUT, async || new.log().contains("waiting events moved to new lanes")).await;
    backlog.assert_delivered_in_order_by(&new).await;
    assert!(backlog.events_in_one_order() < EVENTS / 2);
}
