//! Checks the policies of RabbitMQ's queues for `recadero doctor`, over the management API. AMQP does not show them.

use recadero_core::messaging::rejects::REJECTED;
use recadero_core::observe::finding::{Finding, Severity};
use serde::Deserialize;
use serde_json::{Map, Value};
use url::Url;

use crate::AmqpUrl;
use crate::inspect::management::{Management, SUBJECT, skipped, unknown};
use crate::topology::Topology;

/// What a policy can set that makes RabbitMQ delete or move messages, and the consequence.
const HARMFUL: [(&str, &str); 6] = [
    ("message-ttl", "deletes messages that wait too long"),
    ("expires", "deletes the queue when nothing uses it"),
    ("max-length", "removes the oldest messages when the queue is long"),
    ("max-length-bytes", "removes the oldest messages when the queue is large"),
    ("delivery-limit", "rejects messages after a few restarts of a router"),
    ("delayed-retry-type", "lets later messages overtake those that a router returns"),
];

/// The part of the API's answer about a queue that matters here.
#[derive(Deserialize)]
struct Queue {
    /// Required, so that not any JSON object passes for a queue without a policy.
    name: String,
    policy: Option<String>,
    operator_policy: Option<String>,
    effective_policy_definition: Option<Value>,
}

/// Checks the policies of the queues. Without `management_url`, the API is expected on the host of RabbitMQ, over
/// plain HTTP. It is not asked if the password is otherwise sent only over TLS.
pub async fn inspect_policies(url: &AmqpUrl, topology: &Topology, management_url: Option<&Url>) -> Vec<Finding> {
    let queues = (0..usize::from(topology.queues)).map(|index| topology.queue(index)).chain([REJECTED.to_owned()]);
    let inspect = async {
        let (management, mut findings) = (Management::new(url, management_url)?, Vec::new());
        for name in queues {
            match management.get::<Queue>("queues", &name).await? {
                Some(queue) => findings.extend(harmful_settings(&queue)),
                None => findings.push(unknown("policies", &name)),
            }
        }
        Ok::<_, String>(findings)
    };
    let mut findings = inspect.await.unwrap_or_else(|reason| skipped("policies", &reason));
    if findings.is_empty() {
        findings.push(Finding::new(Severity::Ok, SUBJECT, "no policy makes the queues lose messages"));
    }
    findings
}

fn harmful_settings(queue: &Queue) -> Vec<Finding> {
    let name = &queue.name;
    let policies: Vec<_> = [&queue.policy, &queue.operator_policy].into_iter().flatten().map(String::as_str).collect();
    let Some(definition) = &queue.effective_policy_definition else {
        let text = format!(
            "policies: the management API does not show those of the queue {name}, because the queue is new or statistics \
             are off; check them with `rabbitmqctl list_queues name effective_policy_definition`"
        );
        return vec![Finding::new(Severity::Skipped, SUBJECT, text)];
    };
    // Without a policy, this is an empty list instead of an object.
    let no_settings = Map::new();
    let settings = definition.as_object().unwrap_or(&no_settings);
    let harmful = HARMFUL.iter().filter(|(setting, _)| settings.get(*setting).is_some_and(|value| value != "disabled"));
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
