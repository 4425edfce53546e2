//! Plays the guide *Move to Recadero*, with its files and commands, for a shop that publishes all the time.

mod foreign_names;

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::Value;

use crate::rig::guard::{self, Guarded};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::redis::{Options, Redis};
use crate::rig::{STARTUP_TIMEOUT, node, until};
use crate::service::metric;

const GUIDE: &str = include_str!("../../docs/guides/move-to-recadero.md");

/// How long a sender may take to catch up.
const CATCH_UP: Duration = Duration::from_secs(120);

/// The guide's blocks of code in a language.
fn blocks<const N: usize>(language: &str) -> [&'static str; N] {
    let blocks = GUIDE.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap());
    let blocks: Vec<_> = blocks.filter(|(name, _)| *name == language).map(|(_, code)| code).collect();
    blocks.try_into().expect("every block of the guide is played")
}

/// See `shop.js`.
struct Shop {
    _process: Guarded,
    url: String,
}

impl Shop {
    async fn open(directory: &Path, rabbit: &Rabbit, vendor: &str) -> Self {
        let mut command = guard::command(directory, "node");
        command.args([concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/moving/shop.js"), rabbit.url(), vendor]);
        command.env("NODE_PATH", node::packages());
        let mut process = Guarded::start("shop", command, &directory.join("shop.log"));
        process.ready(STARTUP_TIMEOUT, async |log| log.contains("ready ")).await;
        let port = process.log().lines().find_map(|line| line.strip_prefix("ready ").map(str::to_owned)).unwrap();
        Self { _process: process, url: format!("http://127.0.0.1:{port}") }
    }

    async fn call(&self, path: &str) -> Value {
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let response = client.post(format!("{}{path}", self.url)).send().await.unwrap();
        serde_json::from_slice(&response.bytes().await.unwrap()).unwrap()
    }

    async fn hooks(&self) -> Vec<Value> {
        serde_json::from_value(self.call("/state").await).unwrap()
    }
}

fn count(hook: &Value, list: &str) -> usize {
    hook[list].as_array().unwrap().len()
}

/// The guide's file, with an entry like its own for each endpoint of the shop.
fn endpoints_file(example: &str, hooks: &[Value]) -> String {
    let (head, entry) = example.split_at(example.find("      - external_id").unwrap());
    let (mut file, mut tenant) = ("workspaces:\n".to_owned(), &Value::Null);
    for hook in hooks {
        if std::mem::replace(&mut tenant, &hook["tenant"]) != &hook["tenant"] {
            file += &head.replace("workspaces:\n", "").replace("eu:acme", hook["tenant"].as_str().unwrap());
        }
        file += &entry
            .replace("hook-1", hook["id"].as_str().unwrap())
            .replace("https://hooks.acme.example/orders", hook["url"].as_str().unwrap())
            .replace("[order.*]", &hook["events"].to_string())
            .replace("the secret that the receiver has", hook["secret"].as_str().unwrap());
    }
    file
}

/// Runs the guide's commands for an endpoint. Returns how many events were removed, or `None` after a conflict.
async fn enable(script: &str, api: &str, hook: &Value, after: &str) -> Option<u64> {
    let script = script.replace("eu:acme", hook["tenant"].as_str().unwrap());
    let script = script.replace("hook-1", hook["id"].as_str().unwrap()).replace("evt.7310", after);
    let mut bash = Command::new("bash");
    bash.args(["-c", &script]).envs([
        ("RECADERO_API_URL", api),
        ("RECADERO_API_TOKEN", ADMIN_TOKEN),
        ("no_proxy", "*"),
    ]);
    let result = tokio::task::spawn_blocking(move || bash.output().unwrap()).await.unwrap();
    let [output, errors] = [result.stdout, result.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    (!errors.contains("409")).then(|| output.trim().parse().unwrap_or_else(|_| panic!("{output}{errors}")))
}

async fn move_shop(vendor: &str) {
    let ([types, endpoints, sources], [options], [apply, switch]) = (blocks("yaml"), blocks("ini"), blocks("sh"));
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        fs::write(directory.path().join(name), text).unwrap();
        directory.path().join(name).display().to_string()
    };
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let shop = Shop::open(directory.path(), &rabbit, vendor).await;

    // 1. Types and signature.
    let options = options.replace("types.yaml", &write("types.yaml", types)).replace("stripe", vendor);
    let redis_url = redis.url();
    let mut variables: Vec<_> = options.lines().map(|line| line.split_once('=').unwrap()).collect();
    variables.extend([("RECADERO_REDIS_URL", redis_url.as_str()), ("RECADERO_AMQP_URL", rabbit.url())]);
    let mut recadero = Process::serve(&variables).await;

    // 2. The endpoints.
    let apply =
        apply.replace("endpoints.yaml", &write("endpoints.yaml", &endpoints_file(endpoints, &shop.hooks().await)));
    let arguments: Vec<_> = apply.split_whitespace().skip(1).collect();
    let api = recadero.http();
    let (status, output) = run(&arguments, &[("RECADERO_API_URL", &api), ("RECADERO_API_TOKEN", ADMIN_TOKEN)]).await;
    assert_eq!(status, 0, "{output}");

    // 3. The binding.
    let sources = write("sources.yaml", sources);
    variables.push(("RECADERO_SOURCES_FILE", &sources));
    recadero.term(STARTUP_TIMEOUT).await;
    let recadero = Process::serve(&variables).await;
    let routed = "recadero_events_routed_total{event_type=\"refund.issued\"}";
    until("events collect", CATCH_UP, async || metric(&recadero, routed).await > 10.0).await;

    // 4. The switch.
    let mut removed = 0;
    for (index, hook) in shop.hooks().await.iter().enumerate() {
        let has_caught_up = async || count(&shop.hooks().await[index], "received") >= count(hook, "published");
        until("the old sender has delivered what Recadero lacks", CATCH_UP, has_caught_up).await;
        let last = shop.call(&format!("/stop/{}", hook["id"].as_str().unwrap())).await;
        let is_enabled = async || {
            let count = enable(switch, &recadero.http(), hook, last.as_str().unwrap()).await;
            count.inspect(|count| removed += count).is_some()
        };
        until("the endpoint is enabled", CATCH_UP, is_enabled).await;
    }
    let taken_over = |hook: &Value| count(hook, "received") as u64 > hook["sentByOld"].as_u64().unwrap() + 20;
    until("Recadero delivers", CATCH_UP, async || shop.hooks().await.iter().all(taken_over)).await;
    shop.call("/close").await;
    let is_complete = |hook: &Value| count(hook, "received") >= count(hook, "published");
    until("everything has arrived", CATCH_UP, async || shop.hooks().await.iter().all(is_complete)).await;

    for hook in shop.hooks().await {
        assert_eq!(hook["received"], hook["published"], "{} has every event once, in order", hook["id"]);
        assert_eq!(hook["refused"], 0);
        println!("{}: {} events, {} from the old sender", hook["id"], count(&hook, "received"), hook["sentByOld"]);
    }
    assert!(removed > 10, "{removed}");
    let counted = metric(&recadero, "recadero_events_dropped_total{reason=\"handed_over\"}").await;
    assert_eq!(counted.to_string(), removed.to_string());
}

macro_rules! vendors {
    ($($vendor:ident),+) => {$(
        #[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
        #[tokio::test]
        async fn $vendor() {
            move_shop(stringify!($vendor)).await;
        }
    )+};
}

mod unchanged_receivers_get_every_event_in_order_across_the_switch {
    use super::move_shop;

    vendors!(github, shopify, stripe, svix);
}
