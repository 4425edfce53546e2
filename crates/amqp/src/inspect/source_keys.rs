//! Checks for `recadero doctor` whether the `keys` of each source mean on its exchange what they mean on a topic exchange.

use recadero_core::events::sources::{Source, Sources};
use recadero_core::observe::finding::{Finding, Severity};
use serde::Deserialize;
use serde_json::Value;
use url::Url;

use crate::AmqpUrl;
use crate::inspect::management::{Management, SUBJECT, skipped, unknown};

/// The part of the API's answer about an exchange that matters here.
#[derive(Deserialize)]
struct Exchange {
    #[serde(rename = "type")]
    kind: String,
    #[serde(default)]
    arguments: Value,
    policy: Option<String>,
}

/// Compares the keys of the sources with the types of their exchanges. See [`inspect_policies`](crate::inspect_policies)
/// for `management_url`.
pub async fn inspect_source_keys(url: &AmqpUrl, sources: &Sources, management_url: Option<&Url>) -> Vec<Finding> {
    let inspect = async {
        let mut findings = Vec::new();
        for source in sources.as_slice() {
            let management = Management::new(url, management_url)?;
            let Some(exchange) = management.get::<Exchange>("exchanges", &source.exchange).await? else {
                findings.push(unknown("keys of sources", &source.exchange));
                continue;
            };
            // Only users with the tag policymaker can read a policy.
            let policy = match &exchange.policy {
                Some(name) => management.get::<Value>("policies", name).await.ok().flatten().unwrap_or_default(),
                None => Value::Null,
            };
            let alternate = [&exchange.arguments, &policy["definition"]].map(|it| it["alternate-exchange"].as_str());
            findings.extend(judge(source, &exchange.kind, alternate[0].or(alternate[1])));
        }
        Ok::<_, String>(findings)
    };
    inspect.await.unwrap_or_else(|reason| skipped("keys of sources", &reason))
}

fn judge(Source { exchange, keys, mapping }: &Source, kind: &str, alternate: Option<&str>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut add = |severity, text| findings.push(Finding::new(severity, SUBJECT, format!("source {exchange}: {text}")));
    let ignores_keys = matches!(kind, "fanout" | "headers");
    let wildcard = keys.iter().find(|key| key.split('.').any(|word| word == "#" || word == "*"));
    if let ("direct", Some(key)) = (kind, wildcard) {
        add(
            Severity::Problem,
            format!(
                "a direct exchange has no wildcards, so nothing arrives for {key:?}; list each routing key in keys"
            ),
        );
    }
    if ignores_keys && keys.iter().any(|key| key != "#" && !key.is_empty()) {
        let advice = if mapping.ignores_unknown_types() {
            ""
        } else {
            "; to pass on only your types, add unknown_types: ignore"
        };
        add(Severity::Warning, format!("a {kind} exchange ignores keys, so all of its messages arrive{advice}"));
    }
    if let Some(alternate) = alternate.filter(|_| ignores_keys || kind == "topic" && keys.iter().any(|key| key == "#"))
    {
        add(
            Severity::Warning,
            format!(
                "all of its messages are routed to Recadero, so its alternate exchange {alternate} gets none any more, \
                 and none is returned to a mandatory publisher; on a topic exchange, list narrower keys"
            ),
        );
    }
    findings
}
