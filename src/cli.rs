//! The commands of the `recadero` binary: one file each, and their shared error handling.

mod adopt;
mod archive;
mod bench;
mod client;
mod doctor;
mod documents;
mod endpoints;
mod events;
mod health;
mod incidents;
mod keys;
mod listen;
mod migrate;
mod missing;
mod output;
mod progress;
pub mod publish;
mod rejected;
mod safeguards;
pub mod serve;
mod tokens;
pub mod topology;
mod unknown_variables;
mod unreachable;
mod workspaces;

use std::process::ExitCode;

use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use futures_util::FutureExt as _;
use recadero_sender::install_crypto;

use self::doctor::InvalidConfiguration;
use self::documents::{asyncapi, completions, man, openapi, scripts};
pub(crate) use self::endpoints::apply_endpoints;
use self::incidents::{deliveries, hosts, recalls};
use crate::config::ConfigError;
use crate::{command, dev};

/// Deliver a platform's events as webhooks, in order
///
/// Upstream services publish events to RabbitMQ. Recadero keeps them in an ordered lane per endpoint in Redis and
/// delivers them by HTTP POST, with retries, an error quota and signatures.
///
/// Start with `recadero dev`: it runs the whole service on this machine and needs no other server.
///
/// The exit status is 0 for success, 1 for failure, and 2 for wrong usage or configuration. Warnings and progress go to
/// stderr. The form of tables can change, so let programs read the output of `--json`.
#[derive(Parser)]
#[command(name = "recadero", version, max_term_width = 120)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Serve(serve::Options),
    Dev(dev::Options),
    Publish(publish::Options),
    Listen(listen::Options),
    Topology(topology::Options),
    Rejected(rejected::Options),
    Health(health::Options),
    Doctor(doctor::Options),
    Workspaces(workspaces::Options),
    Tokens(tokens::Options),
    Endpoints(endpoints::Options),
    Events(events::Options),
    Contacts(workspaces::contacts::Options),
    Deliveries(deliveries::Options),
    Recalls(recalls::Options),
    Hosts(hosts::Options),
    Archive(archive::Options),
    Keys(keys::Options),
    Migrate(migrate::Options),
    Adopt(adopt::Options),
    Openapi(openapi::Options),
    Asyncapi(asyncapi::Options),
    Scripts(scripts::Options),
    Bench(bench::Options),
    Completions(completions::Options),
    Man(man::Options),
}

/// The commands in the order of the help, by purpose.
const GROUPS: [(&str, &[&str]); 5] = [
    ("Try it out", &["dev", "publish", "listen"]),
    ("Run the service", &["serve", "doctor", "health", "topology", "migrate", "adopt"]),
    (
        "Manage and measure it",
        &["workspaces", "tokens", "endpoints", "events", "contacts", "rejected", "archive", "keys", "bench"],
    ),
    ("Handle an incident", &["deliveries", "recalls", "hosts"]),
    ("Generate documents", &["openapi", "asyncapi", "scripts", "completions", "man"]),
];

const EXAMPLES: &str = "\
Examples:
  recadero dev                                     Run a demo on this machine
  recadero dev --empty                             Run the service without servers, for your own events
  recadero listen --secret whsec_…                 Receive webhooks and verify their signatures
  recadero publish --workspace acme                Publish sample events
  recadero doctor                                  Check the configuration and all servers

`recadero COMMAND --help` describes a command, with examples.";

/// The command line. Clap lists commands without groups, so the list is part of the template.
fn command_line() -> clap::Command {
    let command = Cli::command();
    let mut list = String::new();
    for (purpose, names) in GROUPS {
        list += &format!("{purpose}:\n");
        for name in names {
            let about = command.find_subcommand(name).and_then(clap::Command::get_about);
            list += &format!("  {name:<12} {}\n", about.map(ToString::to_string).unwrap_or_default());
        }
        list.push('\n');
    }
    let template =
        format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{list}Options:\n{{options}}{{after-help}}");
    command.help_template(template).after_help(EXAMPLES)
}

/// Parses the command line and runs the command.
pub fn main() -> ExitCode {
    install_crypto();
    let cli = Cli::from_arg_matches(&command_line().get_matches()).unwrap_or_else(|error| error.exit());
    exit_code(match cli.command {
        Command::Serve(options) => serve::run(options),
        Command::Dev(options) => dev::run(options),
        Command::Publish(options) => publish::run(options),
        Command::Listen(options) => listen::run(options),
        Command::Topology(options) => topology::run(options),
        Command::Rejected(options) => rejected::run(options),
        Command::Health(options) => health::run(options),
        Command::Doctor(options) => doctor::run(options),
        Command::Workspaces(options) => workspaces::run(options),
        Command::Tokens(options) => tokens::run(options),
        Command::Endpoints(options) => endpoints::run(options),
        Command::Events(options) => events::run(options),
        Command::Contacts(options) => workspaces::contacts::run(options),
        Command::Deliveries(options) => deliveries::run(options),
        Command::Recalls(options) => recalls::run(options),
        Command::Hosts(options) => hosts::run(options),
        Command::Archive(options) => archive::run(options),
        Command::Keys(options) => keys::run(options),
        Command::Migrate(options) => migrate::run(options),
        Command::Adopt(options) => adopt::run(options),
        Command::Openapi(options) => openapi::run(options),
        Command::Asyncapi(options) => asyncapi::run(options),
        Command::Scripts(options) => scripts::run(options),
        Command::Bench(options) => bench::run(options),
        Command::Completions(options) => completions::run(options),
        Command::Man(options) => man::run(options),
    })
}

/// Converts a command's result to an exit status. Prints an error on stderr, as one line unless it is a list.
pub fn exit_code(result: anyhow::Result<()>) -> ExitCode {
    if let Err(error) = &result
        && let Some(missing) = error.downcast_ref::<safeguards::MissingSafeguards>()
    {
        eprintln!("recadero: {missing}");
        return ExitCode::from(command::EXIT_USAGE);
    }
    command::exit_code(result, |error| error.is::<ConfigError>() || error.is::<InvalidConfiguration>())
}

/// Runs a command's future to completion on this thread.
fn block_on<T>(command: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    // With the box, Tokio's scheduler is not compiled again for each command.
    let result = runtime.block_on(command.boxed_local());
    // Dropping the runtime would wait for a blocked read of stdin.
    runtime.shutdown_background();
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_help_lists_every_command_once() {
        let mut listed: Vec<_> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        let command = Cli::command();
        let mut commands: Vec<_> = command.get_subcommands().map(clap::Command::get_name).collect();
        listed.sort_unstable();
        commands.sort_unstable();
        assert_eq!(listed, commands);
    }
}
