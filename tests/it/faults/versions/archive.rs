//! Two releases that write and read the same archive.

use std::path::Path;

use serde_json::{Value, json};

use super::binary;
use crate::faults::TIMEOUT;
use crate::faults::installation::{Installation, create_endpoints, metric, until_idle};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const WORKSPACES: usize = 4;

/// Each workspace gets the same events. Each event is of a contact with the same id.
struct History {
    redis: Redis,
    receiver: Receiver,
    published: Vec<String>,
    /// Those that are not erased.
    kept: Vec<String>,
    /// The cursor of a reader of the first workspace's log, and what it has got.
    cursor: String,
    followed: Vec<String>,
}

async fn call(api: &Process, method: &str, tenant: usize, path: &str, body: Option<&Value>) -> Value {
    let (status, answer) = api.api(method, &format!("/v1/workspaces/w{tenant}/{path}"), body).await;
    assert!(status < 300 && answer["incomplete"].is_null() && answer["gaps"].is_null(), "{path}: {answer}");
    answer
}

fn ids(page: &Value) -> Vec<String> {
    page["data"].as_array().unwrap().iter().map(|row| row["event_id"].as_str().unwrap().to_owned()).collect()
}

impl History {
    /// Each process in turn publishes, follows the log and erases. All must then show the same.
    async fn extend(&mut self, apis: &[Process]) {
        for api in apis {
            self.publish(api).await;
            until("the follower has all events", TIMEOUT, async || {
                let page = call(api, "GET", 0, &format!("events?order=asc&cursor={}", self.cursor), None).await;
                self.cursor = page["next_cursor"].as_str().unwrap().to_owned();
                self.followed.extend(ids(&page));
                self.followed.len() >= self.published.len()
            })
            .await;
            assert_eq!(self.followed, self.published);
            let erased = self.kept.remove(self.kept.len() / 2);
            for tenant in 0..WORKSPACES {
                call(api, "DELETE", tenant, &format!("contacts/{erased}/data"), None).await;
            }
            self.check(apis).await;
        }
        for pattern in ["*:erasures", "*:journal"] {
            let is_empty = async || self.redis.cli(&["KEYS", pattern]).await == redis::Value::Array(Vec::new());
            until("the files have everything", TIMEOUT, is_empty).await;
        }
        self.check(apis).await;
    }

    async fn publish(&mut self, api: &Process) {
        for _ in 0..3 {
            let id = format!("e{}", self.published.len());
            let event = json!({"event_type": "message.sent", "event_id": id, "contact": {"id": id}});
            for tenant in 0..WORKSPACES {
                call(api, "POST", tenant, "events", Some(&event)).await;
            }
            self.published.push(id.clone());
            self.kept.push(id);
        }
        self.receiver.wait_for(WORKSPACES * self.published.len(), TIMEOUT).await;
        until_idle(api, WORKSPACES).await;
    }

    async fn check(&self, apis: &[Process]) {
        for api in apis {
            for tenant in 0..WORKSPACES {
                let page = call(api, "GET", tenant, "events?payloads=true&limit=500", None).await;
                assert!(ids(&page).iter().rev().eq(&self.kept), "{page}");
                for event in page["data"].as_array().unwrap() {
                    assert_eq!(event["payload"]["contact"]["id"], event["event_id"]);
                    assert_eq!(event["deliveries"][0]["state"], "delivered", "{event}");
                }
                let endpoint = page["data"][0]["deliveries"][0]["endpoint"].as_str().unwrap();
                let attempts =
                    call(api, "GET", tenant, &format!("endpoints/{endpoint}/attempts?limit=500"), None).await;
                assert!(ids(&attempts).iter().rev().eq(&self.published), "{attempts}");
            }
        }
    }
}

#[ignore = "needs the binary of the previous release: run tests/tools/upgrade"]
#[tokio::test]
async fn two_releases_share_an_archive_until_the_migration() {
    let old = binary("RECADERO_TEST_OLD").expect("RECADERO_TEST_OLD names the previous release");
    let new = binary("RECADERO_TEST_NEW").unwrap_or_else(|| env!("CARGO_BIN_EXE_recadero").into());
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let folder = tempfile::tempdir().unwrap();
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_ARCHIVE_URL", &format!("file://{}", folder.path().display()))
        .with("RECADERO_ARCHIVE_INTERVAL", "1s")
        .with("RECADERO_LOG_ATTEMPTS", "1")
        .with("RECADERO_LOG_EVENTS", "0");
    let serve = async |program: &Path, roles: &str| {
        let installation = installation.clone().with("RECADERO_ROLES", roles);
        Process::serve_with_program(program, &installation.variables()).await
    };
    let mut apis = vec![serve(&old, "api,router").await];
    apis.push(serve(&new, "api").await);
    let receiver = Receiver::ok().await;
    create_endpoints(&apis[0], &receiver, &[1; WORKSPACES]).await;
    let mut history = History {
        redis,
        receiver,
        published: Vec::new(),
        kept: Vec::new(),
        cursor: String::new(),
        followed: Vec::new(),
    };

    // Each release continues the other's files, and then both write at once.
    for programs in [vec![&old], vec![&new], vec![&old], vec![&old, &new]] {
        let mut deliverers = Vec::new();
        for program in programs {
            deliverers.push(serve(program, "router,deliverer").await);
        }
        history.extend(&apis).await;
        for mut deliverer in deliverers {
            assert_eq!(metric(&deliverer, "archive_errors_total", "").await, 0.0);
            assert_eq!(deliverer.term(TIMEOUT).await, 0);
        }
    }
    let variables = installation.variables();
    let (status, output) = run(&["archive", "clean"], &variables).await;
    assert!(status == 0 && !output.contains(" 0 rewritten"), "{output}");
    history.check(&apis).await;

    assert_eq!(apis.remove(0).term(TIMEOUT).await, 0);
    apis.push(serve(&new, "api,router,deliverer").await);
    let (status, output) = run(&["migrate"], &variables).await;
    assert_eq!(status, 0, "{output}");
    history.extend(&apis).await;
    let (status, output) = run(&["archive", "export"], &variables).await;
    let count = |kind: &str| output.matches(&format!(r#""kind":"{kind}""#)).count();
    let expected = [WORKSPACES * history.kept.len(), WORKSPACES * history.published.len(), 0];
    assert_eq!((status, ["event", "attempt", "gap"].map(count)), (0, expected), "{output}");
}
