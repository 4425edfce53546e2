//! Changes while a missing replica is awaited. Sentinels watch the primary and cannot be asked, so that takes 30 seconds.

use std::time::Duration;

use serde_json::json;

use super::start_replicated;
use crate::faults::TIMEOUT;
use crate::faults::failover::start_replica;
use crate::faults::installation::{Installation, set_plan};
use crate::faults::proxy::Proxy;
use crate::rig::haproxy::Haproxy;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process};
use crate::rig::receiver::Receiver;
use crate::rig::sentinel::Sentinel;
use crate::rig::until;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn behind_haproxy_a_request_that_is_repeated_while_a_replica_is_awaited_makes_one_endpoint() {
    let mut servers = start_replicated(1).await;
    let _sentinel = Sentinel::start_with(servers[0].port(), "sentinel down-after-milliseconds main 30000").await;
    let (proxy, receiver, rabbit) = tokio::join!(Haproxy::start(&servers, 60), Receiver::ok(), Rabbit::shared());
    let process = Installation::durable(&proxy.url(), rabbit.url()).serve().await;
    set_plan(&process, "acme").await;
    let form = ConsoleForm::open(&process, "/workspaces/acme/endpoints/new").await;

    servers[1].kill();
    let _at_new_address = start_replica(servers[0].port()).await;
    let (status, page) = form.submit(&[("url", "http://127.0.0.1:1/typed"), ("events", "*"), ("lanes", "1")]).await;
    assert!(status == 503 && page.contains("http://127.0.0.1:1/typed"), "the form keeps its input: {status} {page}");
    let list = "/v1/workspaces/acme/endpoints";
    let mut refusals = Vec::new();
    until("the endpoint is created", TIMEOUT, async || {
        let (status, body) = process.api("POST", list, Some(&json!({"url": receiver.url(), "events": ["*"]}))).await;
        if status != 201 {
            refusals.push((status, body["detail"].to_string()));
        }
        status == 201
    })
    .await;
    assert_eq!(process.api("GET", list, None).await.1["data"].as_array().unwrap().len(), 1, "{refusals:?}");
    assert!(!refusals.is_empty(), "the new replica does not count as the missing one");
    assert!(refusals.iter().all(|(status, detail)| *status == 503 && detail.contains("nothing was changed")));
    let (_, audit) = process.api("GET", "/v1/audit?workspace=acme&action=endpoint_created", None).await;
    assert_eq!(audit["data"].as_array().map(Vec::len), Some(1), "{audit}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_503_that_follows_a_write_says_that_the_change_may_have_been_made() {
    let mut servers = start_replicated(1).await;
    let _sentinel = Sentinel::start_with(servers[0].port(), "sentinel down-after-milliseconds main 30000").await;
    let (proxy, rabbit) = tokio::join!(Proxy::to(servers[0].port()), Rabbit::shared());
    let process = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url()).serve().await;
    set_plan(&process, "acme").await;

    // The replica is lost while the write is on its way.
    proxy.delay_next(b"delayed.example", Duration::from_secs(1));
    let body = json!({"url": "http://127.0.0.1:1/", "events": ["*"], "description": "delayed.example"});
    let list = "/v1/workspaces/acme/endpoints";
    let ((status, problem), ()) = tokio::join!(process.api("POST", list, Some(&body)), async {
        until("the write is delayed", TIMEOUT, async || !proxy.will_delay()).await;
        servers[1].kill();
    });
    assert!(status == 503 && problem.to_string().contains("the change may have been made"), "{status} {problem}");
    assert_eq!(process.api("GET", list, None).await.1["data"].as_array().unwrap().len(), 1);
}

/// A form of the console that an administrator has opened.
struct ConsoleForm {
    url: String,
    cookie: String,
    csrf: String,
}

impl ConsoleForm {
    async fn open(process: &Process, path: &str) -> Self {
        let console = format!("{}/console", process.http());
        let signed_in = post(&format!("{console}/sign-in"), "", &[("token", ADMIN_TOKEN)]).await;
        let cookies = signed_in.headers().get_all("set-cookie").iter();
        let cookie = Vec::from_iter(cookies.map(|it| it.to_str().unwrap().split(';').next().unwrap())).join("; ");
        let url = format!("{console}{path}");
        let page = client().get(&url).header("cookie", &cookie).send().await.unwrap().text().await.unwrap();
        let (_, after) = page.split_once(r#"name="csrf" value=""#).expect(&page);
        Self { url, cookie, csrf: after.split('"').next().unwrap().to_owned() }
    }

    async fn submit(&self, fields: &[(&str, &str)]) -> (u16, String) {
        let response = post(&self.url, &self.cookie, &[fields, &[("csrf", &self.csrf)]].concat()).await;
        (response.status().as_u16(), response.text().await.unwrap())
    }
}

fn client() -> reqwest::Client {
    reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap()
}

async fn post(url: &str, cookie: &str, fields: &[(&str, &str)]) -> reqwest::Response {
    let body = url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
    let request = client().post(url).header("cookie", cookie).header("sec-fetch-site", "same-origin");
    request.header("content-type", "application/x-www-form-urlencoded").body(body).send().await.unwrap()
}
