//! What `recadero doctor` says about the running installation: whether its data is lost, who performs each role, and
//! which event types it ignores.

use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::process::clock::rfc3339;
use recadero_core::process::roles::{Census, Performers, Role};
use recadero_core::store::Result;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::identity::NO_WORKSPACES;
use recadero_core::store::ignored_types::{self, IgnoredType};

use crate::connection::reply::{array, string};
use crate::connection::{Connection, ScriptCall, store_error};
use crate::ephemeral::scripts::Get;
use crate::membership::census;
use crate::membership::format::PROCESS_TIMEOUT_MS;
use crate::schema::constants::PROCESS_PREFIX;
use crate::schema::keys::Keys;
use crate::schema::texts::ProcessText;
use crate::scripts::arguments::Key;
use crate::{Options, Survey, ephemeral};

const SUBJECT: &str = "roles";

/// A problem if the data is lost. Warnings of a store without workspaces, and of endpoints that the automatic recovery leaves out.
pub(super) async fn of_data(connection: &mut Connection, options: &Options) -> Result<Vec<Finding>> {
    let Survey { lost_partitions: lost, endpoints, holding_without_recovery: holding, has_had_workspace, .. } =
        Survey::read(connection, options).await?;
    let mut findings = Vec::new();
    if lost > 0 {
        let text = format!(
            "{lost} of {} partitions have lost their data, so events wait in RabbitMQ; bring back the right server or its \
             disk, or see what `recadero adopt --dry-run` would continue with",
            options.partitions
        );
        findings.push(super::finding(Severity::Problem, text));
    } else if !has_had_workspace {
        findings.push(super::finding(Severity::Warning, NO_WORKSPACES));
    }
    if holding > 0 && !options.policy.recovery.is_empty() {
        let text = format!(
            "{holding} of {endpoints} endpoints hold events without recovering, so an outage of a few minutes disables them \
             until a person acts; `recadero endpoints allow-recovery` sets `recover` for them"
        );
        findings.push(Finding::new(Severity::Warning, "endpoints", text));
    }
    Ok(findings)
}

/// A finding for each event type that routers have ignored.
pub(super) async fn of_ignored_types(
    connection: &mut Connection,
    keys: &Keys,
    partitions: u16,
) -> Result<Vec<Finding>> {
    let mut texts = Vec::new();
    for key in ignored_types::keys() {
        texts.extend(read_text(connection, keys, partitions, &key).await?);
    }
    let finding = |IgnoredType { exchange, event_type, at_ms }| {
        let exchange = exchange.map_or_else(|| "Recadero's exchange".to_owned(), |name| format!("the exchange {name}"));
        let text = format!("the type \"{event_type}\" from {exchange} was ignored at {}", rfc3339(at_ms));
        Finding::new(Severity::Ok, "ignored", text)
    };
    Ok(ignored_types::parse(texts).into_iter().map(finding).collect())
}

/// A problem while routers report a message that RabbitMQ cannot deliver.
pub(super) async fn of_blocked_queue(
    connection: &mut Connection,
    keys: &Keys,
    partitions: u16,
) -> Result<Option<Finding>> {
    let cause = read_text(connection, keys, partitions, &EphemeralKey::undeliverable_message()).await?;
    Ok(cause.map(|cause| Finding::new(Severity::Problem, "rabbitmq", cause)))
}

async fn read_text(
    connection: &mut Connection,
    keys: &Keys,
    partitions: u16,
    key: &EphemeralKey,
) -> Result<Option<String>> {
    let key = Key(keys.ephemeral(ephemeral::partition_of(key, partitions), key));
    ScriptCall::new(&Get { key }).run(connection).await
}

/// A finding for each role. `now_ms` is the server's time.
pub(super) async fn of_roles(connection: &mut Connection, keys: &Keys, now_ms: u64) -> Result<Vec<Finding>> {
    let fields = connection.send(redis::cmd("HGETALL").arg(keys.meta())).await.map_err(store_error)?;
    let fields = array(fields)?.into_iter().map(string).collect::<Result<Vec<_>>>()?;
    let records = fields.as_chunks().0.iter().filter(|[name, _]| name.starts_with(PROCESS_PREFIX));
    let processes = records.filter_map(|[_, text]| ProcessText::parse(text));
    let census = census::count(processes.filter(|process| now_ms.abs_diff(process.seen_ms) < PROCESS_TIMEOUT_MS));
    if census == Census::default() {
        return Ok(vec![Finding::new(Severity::Skipped, SUBJECT, "no process of Recadero uses this Redis")]);
    }
    Ok(census.roles().map(|(role, performers)| of_role(role, performers)).collect())
}

fn of_role(role: Role, performers: Performers) -> Finding {
    let (name, Performers { working, failing, unknown, .. }) = (role.as_str(), performers);
    let advice = "`recadero health` in such a process shows the cause";
    let (severity, text) = if performers.is_missing() {
        let (severity, consequence) = match role {
            Role::Router => (Severity::Problem, "events wait in RabbitMQ"),
            Role::Deliverer => (Severity::Problem, "nothing is delivered"),
            Role::Api => (Severity::Problem, "the API and the console do not work"),
            Role::Notifier => (Severity::Warning, "no notices are sent"),
        };
        let cause = match failing {
            0 => "start a process with this role, or find out why it does not reach Redis".to_owned(),
            _ => format!("it fails in {failing}; {advice}"),
        };
        (severity, format!("no process works as {name}, so {consequence}: {cause}"))
    } else if failing > 0 {
        (Severity::Warning, format!("{name} works in {working} and fails in {failing} of its processes; {advice}"))
    } else if working == 0 {
        (Severity::Skipped, format!("whether {name} works is unknown: its processes do not say"))
    } else {
        (Severity::Ok, format!("{name} works in {working} of its {} processes", working + unknown))
    };
    Finding::new(severity, SUBJECT, text)
}
