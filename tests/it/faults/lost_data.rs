//! Redis comes back empty, or with older data.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, set_plan, until_idle};
use super::ledger::Ledger;
use super::proxy::Proxy;
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, PARTITIONS, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::until;

const LANES: [u16; 4] = [1, 1, 1, 4];
/// Long enough for a process to check the data twice.
const CHECKS: Duration = Duration::from_millis(2500);
/// Longer than what a restart of Redis may cost.
const LONG_AGO: Duration = Duration::from_secs(8);

struct Site {
    redis: Redis,
    rabbit: Rabbit,
    receiver: Receiver,
    installation: Installation,
    process: Process,
}

impl Site {
    async fn start() -> Self {
        let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
        let redis = Redis::start(Options { aof: Aof::Always, ..Options::default() }).await;
        let installation = Installation::durable(&redis.url(), rabbit.url()).with("RECADERO_TOKEN_KEYS", ADMIN_TOKEN);
        let process = installation.serve().await;
        create_endpoints(&process, &receiver, &LANES).await;
        Self { redis, rabbit, receiver, installation, process }
    }

    fn publish(&self, id_prefix: &'static str, events: usize) -> Traffic {
        Traffic::start(
            self.rabbit.url(),
            TrafficPlan { id_prefix, events, batch: 8, ..TrafficPlan::endless(LANES.len()) },
        )
    }

    async fn deliver(&self, id_prefix: &'static str) -> Ledger {
        let ledger = self.publish(id_prefix, 40).finish().await;
        self.until_delivered(&ledger).await;
        ledger
    }

    async fn until_delivered(&self, ledger: &Ledger) {
        ledger.wait_for_arrival(&self.receiver, TIMEOUT).await;
        until_idle(&self.process, LANES.len()).await;
    }

    async fn token(&self, path: &str) -> String {
        let settings = json!({"name": "n", "scopes": ["endpoints:write", "payloads:read", "events:publish"]});
        let (status, body) = self.process.api("POST", path, Some(&settings)).await;
        assert_eq!(status, 201, "{body}");
        body["token"].as_str().unwrap().to_owned()
    }

    async fn command(&self, arguments: &[&str]) -> String {
        let api = self.process.http();
        let client = [("RECADERO_API_URL", api.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
        let (status, output) = run(arguments, &[self.installation.variables(), client.to_vec()].concat()).await;
        assert_eq!(status, 0, "{output}");
        output
    }

    fn request(&self, method: reqwest::Method, path: &str) -> reqwest::RequestBuilder {
        let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
        client.request(method, format!("{}{path}", self.process.http()))
    }

    async fn status_with_token(&self, token: &str) -> u16 {
        let request = self.request(reqwest::Method::GET, "/v1/workspaces/w0/endpoints").bearer_auth(token);
        request.send().await.unwrap().status().as_u16()
    }

    async fn publish_with(&self, token: &str) -> u16 {
        let request = self.request(reqwest::Method::POST, "/v1/workspaces/idle/events").bearer_auth(token);
        request.body(r#"{"event_type": "message.sent"}"#).send().await.unwrap().status().as_u16()
    }

    /// Returns the cookie of the session.
    async fn sign_in(&self, token: &str) -> String {
        let request = self.request(reqwest::Method::POST, "/console/sign-in").body(format!("token={token}"));
        let response = request.send().await.unwrap();
        response.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned()
    }

    async fn page(&self, path: &str, cookie: &str) -> (u16, String) {
        let response = self.request(reqwest::Method::GET, path).header("cookie", cookie).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    /// Checks that the process goes on waiting, and neither takes nor delivers events.
    async fn assert_waits(&self) {
        until_lost(&self.process).await;
        until("events wait", TIMEOUT, async || queue_depth(&self.rabbit, QUEUE).await > 0).await;
        let before = (self.receiver.count(), metric(&self.process, "events_received_total", "").await);
        tokio::time::sleep(CHECKS).await;
        assert_eq!((self.receiver.count(), metric(&self.process, "events_received_total", "").await), before);
        assert!(is_lost(&self.process).await);
    }
}

async fn is_lost(process: &Process) -> bool {
    metric(process, "store_data_lost", "").await == 1.0
}

async fn until_lost(process: &Process) {
    until("the intake has stopped for lost data", TIMEOUT, async || {
        is_lost(process).await && metric(process, "intake_stopped", "store_lost").await == 1.0
    })
    .await;
}

fn joined<const COUNT: usize>(ledgers: [Ledger; COUNT]) -> Ledger {
    Ledger(ledgers.into_iter().flat_map(|ledger| ledger.0).collect())
}

/// Checks that an endpoint has not got two events with one sequence number, and that those of a single lane rise.
fn assert_sequence_numbers_are_used_once(receiver: &Receiver) {
    for (tenant, lanes) in LANES.iter().enumerate() {
        let mut events = BTreeMap::new();
        for request in receiver.requests_at(&format!("/w{tenant}")) {
            let number: u64 = request.header("x-webhook-sequence").unwrap().parse().unwrap();
            let id = request.header("webhook-id").unwrap().to_owned();
            assert!(*lanes > 1 || events.keys().all(|earlier| *earlier <= number), "{id} has the number {number}");
            assert_eq!(*events.entry(number).or_insert(id.clone()), id, "the number {number}");
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_empty_redis_costs_no_event_and_everything_continues_when_its_disk_is_back() {
    let mut site = Site::start().await;
    let token = site.token("/v1/workspaces/w0/tokens").await;
    let publisher = site.token("/v1/workspaces/idle/tokens").await;
    assert_eq!(site.publish_with(&publisher).await, 202);
    let session = site.sign_in(&token).await;
    let traffic = site.publish("e", usize::MAX);
    site.receiver.wait_for(sized(100, 1_000), TIMEOUT).await;
    let disk = site.redis.swap_disk(None).await;
    until_lost(&site.process).await;
    assert_eq!(site.publish_with(&publisher).await, 202, "this process knows the token");

    // Neither a new customer nor a restart ends it.
    set_plan(&site.process, "newcomer").await;
    site.process.restart().await;
    assert!(is_lost(&site.process).await, "the process knows it before it is ready");
    site.assert_waits().await;
    assert_eq!(site.status_with_token(&token).await, 503);
    assert_eq!(site.page("/console/workspaces/w0", &session).await.0, 503);
    assert_eq!(site.publish_with(&publisher).await, 503, "this process cannot know whether it was revoked");
    assert_eq!(site.publish_with(ADMIN_TOKEN).await, 202);
    let (_, page) = site.page("/console/trouble", &site.sign_in(ADMIN_TOKEN).await).await;
    assert!(page.contains("Redis has lost its data"), "{page}");
    let options = crate::operations::formats::store_options(&site.redis);
    let findings = recadero_redis::inspect(options, &recadero_core::process::clock::Clock::system()).await;
    assert!(
        findings.iter().any(|it| it.text.starts_with(&format!("{0} of {0} partitions have lost", *PARTITIONS))),
        "{findings:?}"
    );

    site.redis.swap_disk(Some(disk)).await;
    let ledger = traffic.stop().await;
    site.until_delivered(&ledger).await;
    ledger.verify(&site.receiver, &LANES).report(&[]);
    assert_sequence_numbers_are_used_once(&site.receiver);
    assert_eq!(site.status_with_token(&token).await, 200);
    assert_eq!(metric(&site.process, "intake_stopped", "").await, 0.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_older_backup_waits_for_adopt_which_ends_all_tokens_and_uses_no_sequence_number_twice() {
    let mut site = Site::start().await;
    let mut tokens = Vec::new();
    for path in ["/v1/workspaces/w0/tokens", "/v1/workspaces/unknown/tokens", "/v1/staff-tokens"] {
        tokens.push(site.token(path).await);
    }
    let mut sessions = Vec::new();
    for token in tokens.iter().map(String::as_str).chain([ADMIN_TOKEN]) {
        sessions.push(site.sign_in(token).await);
    }
    let before_backup = site.deliver("a").await;
    let backup = site.redis.copy_disk();
    let after_backup = site.deliver("b").await;
    site.redis.swap_disk(None).await;
    let traffic = site.publish("c", usize::MAX);
    until_lost(&site.process).await;
    site.process.restart().await;
    site.redis.swap_disk(Some(backup)).await;
    site.assert_waits().await;

    let output = site.command(&["adopt"]).await;
    let to_repeat = ["recadero.outcomes", "audit.contact_erased", "audit.endpoint_disabled"];
    for part in ["4 workspaces with 4 endpoints", "last in use at 20"].into_iter().chain(to_repeat) {
        assert!(output.contains(part), "{output}");
    }
    let ledger = joined([before_backup, after_backup, traffic.stop().await]);
    site.until_delivered(&ledger).await;
    ledger.verify(&site.receiver, &LANES).report(&[]);
    assert_sequence_numbers_are_used_once(&site.receiver);
    for token in &tokens {
        assert_eq!(site.status_with_token(token).await, 401);
    }
    for session in &sessions {
        assert_eq!(site.page("/console/workspaces/w0", session).await.0, 303);
    }
    assert_eq!(site.status_with_token(&site.token("/v1/workspaces/w0/tokens").await).await, 200);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_export_is_applied_to_an_empty_redis_before_events_flow_again() {
    let mut site = Site::start().await;
    // The process caches routings with the versions that the new endpoints will have too.
    let before = site.deliver("a").await;
    let export = tempfile::NamedTempFile::new().unwrap();
    let printed = site.command(&["endpoints", "export", "--with-secrets"]).await;
    std::fs::write(&export, printed).unwrap();
    site.redis.swap_disk(None).await;
    let traffic = site.publish("b", usize::MAX);
    until_lost(&site.process).await;
    site.command(&["endpoints", "apply", "-f", export.path().to_str().unwrap()]).await;
    site.assert_waits().await;

    assert!(site.command(&["adopt"]).await.contains("Redis was empty"));
    let ledger = joined([before, traffic.stop().await]);
    site.until_delivered(&ledger).await;
    ledger.verify(&site.receiver, &LANES).report(&[]);
    assert_sequence_numbers_are_used_once(&site.receiver);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_restart_with_a_backup_is_noticed_and_one_with_the_data_is_no_loss() {
    let mut site = Site::start().await;
    let backup = site.redis.copy_disk();
    site.redis.restart().await;
    let before = site.deliver("a").await;
    tokio::time::sleep(LONG_AGO).await;
    assert!(!site.process.log().contains("lost its data"), "{}", site.process.log());

    let disk = site.redis.swap_disk(Some(backup)).await;
    let traffic = site.publish("b", 40);
    site.assert_waits().await;
    site.redis.swap_disk(Some(disk)).await;
    let ledger = joined([before, traffic.finish().await]);
    site.until_delivered(&ledger).await;
    ledger.verify(&site.receiver, &LANES).report(&[]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_failover_to_a_replica_that_is_far_behind_sets_no_mark() {
    let (receiver, rabbit, primary) = (Receiver::ok().await, Rabbit::shared().await, Redis::start_with(&[]).await);
    let replica = Redis::start(Options { replica_of: Some(primary.port()), ..Options::default() }).await;
    let proxy = Proxy::to(primary.port()).await;
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url());
    let process = installation.with("RECADERO_DURABILITY", "memory").serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    primary.cli(&["SET", "replicated", "1"]).await;
    until("the replica has the endpoints", TIMEOUT, async || {
        replica.query(&["EXISTS", "replicated"]).await.is_ok_and(|reply| reply == redis::Value::Int(1))
    })
    .await;
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    tokio::time::sleep(LONG_AGO).await;
    proxy.redirect_to(replica.port());
    proxy.cut();

    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 40)).finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    ledger.verify(&receiver, &LANES).report(&[]);
    let log = process.log();
    assert!(log.contains("a replica has taken over") && !log.contains("lost its data"), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_empty_shard_is_noticed_even_if_no_process_ran() {
    let receiver = Receiver::ok().await;
    let (mut cluster, rabbit) =
        tokio::join!(RedisCluster::start_without_replicas(&["--appendonly", "yes"]), Rabbit::shared());
    let mut process = Installation::durable(&cluster.urls(), rabbit.url()).serve().await;
    let lanes = [1; 12];
    create_endpoints(&process, &receiver, &lanes).await;
    assert_eq!(process.term(TIMEOUT).await, 0);
    cluster.primaries[1].stop().await;
    let disk = cluster.primaries[1].swap_disk(None).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(lanes.len(), 120)).finish().await;
    until("the shard serves", TIMEOUT, async || {
        let info: String = redis::from_redis_value(cluster.primaries[1].cli(&["CLUSTER", "INFO"]).await).unwrap();
        info.contains("cluster_state:ok")
    })
    .await;
    process.restart().await;
    until_lost(&process).await;
    assert_eq!((queue_depth(&rabbit, QUEUE).await, receiver.count()), (120, 0));
    let readiness: Value = serde_json::from_str(&process.probe("/readyz").await.unwrap().1).unwrap();
    assert_eq!(readiness["degraded"][0]["what"], "data");

    cluster.primaries[1].swap_disk(Some(disk)).await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    ledger.verify(&receiver, &lanes).report(&[]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn adopt_says_what_it_would_discard_and_needs_a_flag_for_a_redis_without_workspaces() {
    let mut site = Site::start().await;
    site.redis.swap_disk(None).await;
    until_lost(&site.process).await;
    site.publish("e", 100).finish().await;
    let (status, output) = run(&["adopt"], &site.installation.variables()).await;
    assert!(status == 1 && output.contains("discards the 100 events") && output.contains("--allow-empty"), "{output}");
    let mistyped = site.installation.clone().with("RECADERO_REDIS_PREFIX", "recadreo");
    for (arguments, expected) in [(&["adopt"][..], 1), (&["adopt", "--dry-run"], 0)] {
        let (status, output) = run(arguments, &mistyped.variables()).await;
        assert!(
            status == expected && output.contains("check RECADERO_REDIS_URL and RECADERO_REDIS_PREFIX"),
            "{output}"
        );
    }
    assert_eq!(site.redis.cli(&["KEYS", "recadreo*"]).await, redis::Value::Array(Vec::new()));
    assert!(site.command(&["adopt", "--allow-empty", "--dry-run"]).await.contains("found 0 workspaces"));
    site.assert_waits().await;

    site.command(&["adopt", "--allow-empty"]).await;
    until("the events are counted", TIMEOUT, async || {
        metric(&site.process, "events_unmatched_total", "").await == 100.0
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_id_is_restored_only_while_the_store_is_marked_and_into_one_workspace() {
    let site = Site::start().await;
    let body = |id: &str| json!({"url": site.receiver.url(), "events": ["*"], "id": id});
    let create = async |workspace: &str, id: &str| {
        site.process.api("POST", &format!("/v1/workspaces/{workspace}/endpoints"), Some(&body(id))).await.0
    };
    let by_customer = site.request(reqwest::Method::POST, "/v1/workspaces/w0/endpoints").body(body("ep_1").to_string());
    let token = site.token("/v1/workspaces/w0/tokens").await;
    assert_eq!(by_customer.bearer_auth(token).send().await.unwrap().status(), 403);
    assert_eq!(create("w0", "ep_1").await, 409);

    site.command(&["adopt", "--mark"]).await;
    let (_, list) = site.process.api("GET", "/v1/workspaces/w1/endpoints", None).await;
    assert_eq!(create("w0", list["data"][0]["id"].as_str().unwrap()).await, 409);
    assert_eq!(create("w0", "ep_/1").await, 422);
    let mut statuses = futures_util::future::join_all(["w0", "w1", "w1"].map(|it| create(it, "ep_1"))).await;
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 409, 409]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn neither_an_empty_replica_nor_an_unacknowledged_append_is_evidence_of_a_loss() {
    for returns_as_replica in [true, false] {
        let (receiver, rabbit, primary) = (Receiver::ok().await, Rabbit::shared().await, Redis::start_with(&[]).await);
        let replica = super::failover::start_replica(primary.port()).await;
        super::failover::until_in_sync(&primary).await;
        let nowhere = crate::rig::ports::Port::take();
        let returned =
            Redis::start(Options { replica_of: returns_as_replica.then(|| nowhere.number()), ..Options::default() })
                .await;
        let proxy = Proxy::to(primary.port()).await;
        let process = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url()).serve().await;
        create_endpoints(&process, &receiver, &LANES).await;
        tokio::time::sleep(CHECKS).await;
        replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
        // The append waits in vain for the replica, and its delivery does not.
        let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 8)).finish().await;
        receiver.wait_for(1, TIMEOUT).await;
        for server in [&returned, &replica] {
            proxy.redirect_to(server.port());
            proxy.cut();
            tokio::time::sleep(CHECKS).await;
        }
        let later = TrafficPlan { id_prefix: "later", ..TrafficPlan::new(LANES.len(), 8) };
        let ledger = joined([ledger, Traffic::start(rabbit.url(), later).finish().await]);
        ledger.wait_for_arrival(&receiver, TIMEOUT).await;
        ledger.verify(&receiver, &LANES);
        assert_sequence_numbers_are_used_once(&receiver);
        assert_eq!(process.log().contains("lost its data"), !returns_as_replica, "{}", process.log());
    }
}
