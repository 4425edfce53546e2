//! Checks the policies of RabbitMQ's queues for `recadero doctor`, over the management API. AMQP does not show them.

use std::time::Duration;

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::rejects::REJECTED;
use serde::Deserialize;
use serde_json::{Map, Value};
use url::Url;

use crate::AmqpUrl;
use crate::topology::Topology;

const SUBJECT: &str = "rabbitmq";

/// The default port of the management API.
const MANAGEMENT_PORT: u16 = 15_672;

const TIMEOUT: Duration = Duration::from_secs(5);

/// What a policy can set that makes RabbitMQ delete or move messages, and the consequence.
const HARMFUL: [(&str, &str); 5] = [
    ("message-ttl", "deletes messages that wait too long"),
    ("expires", "deletes the queue when nothing uses it"),
    ("max-length", "removes the oldest messages when the queue is long"),
    ("max-length-bytes", "removes the oldest messages when the queue is large"),
    ("delivery-limit", "rejects messages after a few restarts of a router"),
];

/// The part of the API's answer about a queue that matters here.
#[derive(Deserialize)]
struct Queue {
    policy: Option<String>,
    operator_policy: Option<String>,
    effective_policy_definition: Option<Value>,
}

/// Checks the policies of the queues. Without `management_url`, the API is expected on the host of RabbitMQ, over
/// plain HTTP. It is not asked if the password is otherwise sent only over TLS.
pub async fn inspect_policies(url: &AmqpUrl, topology: &Topology, management_url: Option<&Url>) -> Vec<Finding> {
    let skipped = |reason: String| {
        let advice = "name the API with --management-url, and give the user the tag monitoring";
        vec![Finding::new(Severity::Skipped, SUBJECT, format!("policies: {reason}; {advice}"))]
    };
    let base = match management_url {
        Some(url) => url.as_str().trim_end_matches('/').to_owned(),
        None if url.is_encrypted() => return skipped("the password is not sent without TLS".to_owned()),
        None => format!("http://{}:{MANAGEMENT_PORT}", url.host()),
    };
    let client = reqwest::Client::builder().timeout(TIMEOUT);
    // A proxy from the environment would see the password, although nobody has asked for this request.
    let Ok(client) = if management_url.is_some() { client } else { client.no_proxy() }.build() else {
        return skipped("cannot create an HTTP client".to_owned());
    };
    let queues = (0..usize::from(topology.queues)).map(|index| topology.queue(index)).chain([REJECTED.to_owned()]);
    let mut findings = Vec::new();
    for name in queues {
        let encode = |text| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        let path = format!("{base}/api/queues/{}/{}", encode(url.vhost()), encode(&name));
        let response = client.get(path).basic_auth(url.username(), Some(url.password())).send().await;
        let response = match response {
            Ok(response) if response.status().as_u16() == 404 => continue,
            Ok(response) if response.status().is_success() => response,
            Ok(response) => return skipped(format!("{base} responded with HTTP {}", response.status().as_u16())),
            Err(_) => return skipped(format!("cannot reach RabbitMQ's management API at {base}")),
        };
        let body = response.bytes().await.unwrap_or_default();
        match serde_json::from_slice::<Queue>(&body) {
            Ok(queue) => findings.extend(harmful_settings(&name, &queue)),
            Err(_) => return skipped(format!("{base} is not RabbitMQ's management API")),
        }
    }
    if findings.is_empty() {
        findings.push(Finding::new(Severity::Ok, SUBJECT, "no policy makes the queues lose messages"));
    }
    findings
}

fn harmful_settings(name: &str, queue: &Queue) -> Vec<Finding> {
    // Without a policy, this is an empty list instead of an object.
    let no_settings = Map::new();
    let settings = queue.effective_policy_definition.as_ref().and_then(Value::as_object).unwrap_or(&no_settings);
    let policies: Vec<_> = [&queue.policy, &queue.operator_policy].into_iter().flatten().map(String::as_str).collect();
    let harmful = HARMFUL.iter().filter(|(setting, _)| settings.contains_key(*setting));
    // The queues for events are declared with this behaviour.
    let overflow = settings.get("overflow").and_then(Value::as_str);
    let refuses = overflow.map_or(name != REJECTED, |overflow| overflow == "reject-publish");
    let finding = |(setting, consequence): &(&str, &str)| {
        let policies = policies.join(", ");
        if refuses && setting.starts_with("max-length") {
            let text = format!(
                "the policy {policies} sets {setting} to {} for the queue {name}, which then refuses messages; \
                 publishers must use confirms and try again",
                settings[*setting]
            );
            return Finding::new(Severity::Warning, SUBJECT, text);
        }
        let text = format!(
            "the policy {policies} sets {setting} for the queue {name}, which {consequence}; exclude the queue"
        );
        Finding::new(Severity::Problem, SUBJECT, text)
    };
    harmful.map(finding).collect()
}
