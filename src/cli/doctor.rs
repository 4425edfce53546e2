//! `recadero doctor`: checks the configuration and every server that it names, and says what to do.

mod archive;
mod network;

use std::time::Duration;

use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_redis::RedisStore;
use url::Url;

use super::serve::{TAKES_ALL_OPTIONS, hide_unless_own_or_server};
use super::serve::{startup, store_options};
use super::unknown_variables::{UnknownVariable, unknown_variables};
use super::{missing, safeguards};
use crate::config::{ConfigError, ServeOptions, Settings};
use crate::input::flags;

/// The maximum number of invalid options that are found.
const INVALID_OPTIONS_MAX: usize = 64;

/// The time limit for checking the workspaces.
const WORKSPACES_TIME_MAX: Duration = Duration::from_secs(15);

/// Values for options that are required. The other checks continue with them.
const PLACEHOLDERS: [(&str, &str); 2] =
    [("admin-tokens", "00000000000000000000000000000000"), ("mail-from", "recadero@localhost")];

/// Check the configuration and everything that the service needs
///
/// Checks the options, RabbitMQ (exchanges and queues, permissions, alarms, policies), Redis (version, persistence,
/// eviction, permissions, memory, latency), whether each role works, the keys of sources, ignored event types, whether
/// the first 500 workspaces get notices, the archive's storage, the SMTP server, name resolution, the clock and, with
/// `--egress`, a delivery. Run it where the service runs, with the same user, options and variables. It changes nothing,
/// apart from two objects that it writes to the archive and deletes.
///
/// Prints one line for each finding, with what to do. The exit status is 0 if there are no problems, 1 if there are, and 2
/// if the configuration is invalid. Warnings do not count.
///
/// A finding is `ok`, `skipped`, `warning` or `problem`. What `serve` does not start without is a problem. A role that works in no process is a problem, or a warning for
/// the notifier. If no process runs at all, the roles are not checked. A length limit on a queue is a problem, or a
/// warning if the queue uses `reject-publish`.
#[derive(clap::Args, Clone)]
#[command(mut_args = hide_unless_own_or_server, after_help = TAKES_ALL_OPTIONS)]
pub struct Options {
    #[command(flatten)]
    serve: ServeOptions,
    /// URL to send a POST request with the body {} to, as a delivery would be sent; any response means that it arrived
    #[arg(long, value_name = "URL", value_parser = flags::Unrepeated(flags::url))]
    egress: Option<Url>,
    /// URL of RabbitMQ's management API, for its policies; by default, port 15672 of RabbitMQ's host, except with amqps
    ///
    /// With an amqps URL, RabbitMQ's password is sent to the management API only if you pass this flag.
    #[arg(long, value_name = "URL", value_parser = flags::Unrepeated(flags::url))]
    management_url: Option<Url>,
    /// Check only the options and their files, and connect to no server
    #[arg(long, conflicts_with_all = ["egress", "management_url"])]
    offline: bool,
    /// Print a JSON array
    #[arg(long)]
    json: bool,
}

/// The configuration is invalid. The findings say why.
#[derive(Debug, thiserror::Error)]
#[error("the configuration is invalid")]
pub struct InvalidConfiguration;

pub fn run(options: Options) -> anyhow::Result<()> {
    let (settings, invalid) = check_configuration(options.serve.clone());
    let mut findings: Vec<_> =
        invalid.iter().map(|error| configuration(Severity::Problem, error.to_string())).collect();
    if let Some(mut settings) = settings {
        findings.extend(describe_configuration(&options.serve, &mut settings, &invalid));
        if !options.offline {
            findings.extend(super::block_on(async { Ok(check_servers(&options, &settings, &invalid).await) })?);
        }
    }
    print(&findings, options.json);
    let problems = findings.iter().filter(|finding| finding.severity == Severity::Problem).count();
    match problems {
        _ if !invalid.is_empty() => Err(InvalidConfiguration.into()),
        0 => Ok(()),
        1 => anyhow::bail!("1 problem found"),
        count => anyhow::bail!("{count} problems found"),
    }
}

fn configuration(severity: Severity, text: impl Into<String>) -> Finding {
    Finding::new(severity, "configuration", text)
}

fn print(findings: &[Finding], as_json: bool) {
    if as_json {
        println!("{}", serde_json::to_string_pretty(findings).expect("findings are texts"));
        return;
    }
    for Finding { severity, subject, text } in findings {
        println!("{:<8} {subject:<14} {text}", severity.as_str());
    }
}

/// Finds all invalid options: each one is removed, and the others are checked again. The settings are those of the
/// remaining options.
fn check_configuration(mut options: ServeOptions) -> (Option<Settings>, Vec<ConfigError>) {
    let mut invalid = Vec::new();
    while invalid.len() < INVALID_OPTIONS_MAX {
        let error = match options.check() {
            Ok(settings) => return (Some(settings), invalid),
            Err(error) => error,
        };
        // The variable of a library stops mattering without the option that turns the library on.
        let flag = match error.flag() {
            Some(flag) => flag.to_owned(),
            None if invalid.contains(&error) => break,
            None if error.option.starts_with("AWS_") => "archive-url".to_owned(),
            None => "otel-exporter-otlp-endpoint".to_owned(),
        };
        let placeholder = PLACEHOLDERS.into_iter().find(|(name, _)| *name == flag);
        invalid.push(error);
        options = match placeholder {
            _ if options.is_set(&flag) => options.without(&flag),
            Some(placeholder) => options.with([placeholder]),
            None => break,
        };
    }
    (None, invalid)
}

/// What is valid but probably a mistake.
fn describe_configuration(options: &ServeOptions, settings: &mut Settings, invalid: &[ConfigError]) -> Vec<Finding> {
    let warning = |warning: ConfigError| configuration(Severity::Warning, warning.to_string());
    let mut findings: Vec<_> = options.warnings().into_iter().map(warning).collect();
    for UnknownVariable { name, nearest } in unknown_variables() {
        let advice = nearest.map_or("remove it".to_owned(), |nearest| format!("did you mean {nearest}?"));
        findings.push(configuration(Severity::Warning, format!("no option reads the variable {name}; {advice}")));
    }
    let limit = startup::apply_descriptor_limit(settings);
    findings.extend(limit.shortage(settings).map(|shortage| configuration(Severity::Warning, shortage)));
    // The settings lack the invalid options. Nobody whose key was refused must be told to create another.
    if invalid.is_empty() {
        findings.extend(safeguards::in_options(settings));
        findings.extend(missing::in_options(settings));
    }
    if findings.is_empty() && invalid.is_empty() {
        findings.push(configuration(Severity::Ok, format!("valid for the roles {}", settings.roles.name())));
    }
    findings
}

/// Checks all servers at the same time. A server whose options are invalid is left out: its defaults would be checked.
async fn check_servers(options: &Options, settings: &Settings, invalid: &[ConfigError]) -> Vec<Finding> {
    let is_valid = |server: &str| !invalid.iter().filter_map(ConfigError::flag).any(|flag| flag.starts_with(server));
    let (url, topology, clock) = (&settings.amqp.url, &settings.amqp.topology, Clock::system());
    let rabbitmq = async {
        if !is_valid("amqp-") {
            return Vec::new();
        }
        let mut findings = recadero_amqp::inspect(url, topology, settings.roles, settings.declare).await;
        if findings.iter().any(|finding| finding.severity == Severity::Ok) {
            let binds = settings.roles.router && settings.declare;
            findings.extend(recadero_amqp::inspect_sources(url, topology, &settings.sources, binds).await);
            let management_url = options.management_url.as_ref();
            findings.extend(recadero_amqp::inspect_source_keys(url, &settings.sources, management_url).await);
            findings.extend(recadero_amqp::inspect_policies(url, topology, management_url).await);
        }
        findings
    };
    let redis = async {
        if is_valid("redis-") {
            let inspected = recadero_redis::inspect(store_options(&settings.store, &settings.policy), &clock);
            let (findings, safeguards, workspaces) =
                tokio::join!(inspected, check_safeguards(settings), check_workspaces(settings));
            findings.into_iter().chain(safeguards).chain(workspaces).collect()
        } else {
            Vec::new()
        }
    };
    let smtp = async { if is_valid("smtp-") { Some(network::check_smtp(settings).await) } else { None } };
    let dns = network::check_dns(settings, options.egress.as_ref());
    let egress = network::check_egress(settings, options.egress.as_ref(), &clock);
    let archive = archive::check(settings, is_valid("redis-"));
    let (rabbitmq, redis, archive, smtp, dns, egress) = tokio::join!(rabbitmq, redis, archive, smtp, dns, egress);
    rabbitmq.into_iter().chain(redis).chain(archive).chain(smtp).chain([dns, egress]).collect()
}

/// Other checks report why Redis cannot be asked.
async fn check_safeguards(settings: &Settings) -> Vec<Finding> {
    let options = store_options(&settings.store, &settings.policy);
    let missing = recadero_redis::missing_settings(&options, Renewal::default()).await;
    safeguards::in_redis(missing.unwrap_or_default(), settings)
}

/// Other checks report why Redis cannot be read.
async fn check_workspaces(settings: &Settings) -> Option<Finding> {
    let check = async {
        let store = RedisStore::open_unchanged(store_options(&settings.store, &settings.policy)).await.ok()?;
        missing::in_workspaces(&store, &settings.policy.plans).await
    };
    tokio::time::timeout(WORKSPACES_TIME_MAX, check).await.ok()?
}
