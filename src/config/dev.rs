//! The options of `serve` that `recadero dev --empty` takes: those that need no server.
//!
//! They are chosen by their headings in the help, so that a new rule or limit applies to both commands.

use std::fmt;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};

use super::ServeOptions;
use super::options::Serve;
use super::raw_options::{arguments, flag, variable};

/// The headings whose options are taken.
const HEADINGS: [&str; 5] = ["API", "Console", "Rules", "Limits", "Deliveries"];

/// Options under other headings that are taken.
const ALSO: [&str; 2] = ["log", "log-format"];

/// Options under these headings that are about a server.
const EXCEPT: [&str; 2] = ["redis-max-memory", "egress-proxy"];

/// The options that the plain demo has flags for, too. `dev` declares these itself.
const OF_THE_DEMO: [&str; 2] = ["http-addr", "verify-urls"];

/// The options that `-h` shows.
const FIRST: [&str; 5] = ["admin-tokens", "token-keys", "preset", "event-types-file", "allow-nets"];

/// The options of `serve` on the command line and in the environment of `dev`, not yet validated.
#[derive(Clone)]
pub struct DevOptions {
    all: ServeOptions,
    /// The flags on the command line, without dashes.
    given: Vec<String>,
}

impl DevOptions {
    /// The options that apply without servers. All others are unset.
    pub fn taken(&self) -> ServeOptions {
        let others = arguments::<Serve>().into_iter().filter(|argument| !is_taken(argument));
        others.fold(self.all.clone(), |options, argument| options.without(flag(&argument)))
    }

    /// The flags on the command line, without dashes.
    pub fn given(&self) -> &[String] {
        &self.given
    }

    /// The variables of `serve` that are set and have no effect. Without `--empty`, that is all of them.
    pub fn ignored_variables(&self, is_empty: bool) -> Vec<String> {
        let ignored = arguments::<Serve>().into_iter().filter(|argument| !(is_empty && is_taken(argument)));
        let is_set = |name: &String| std::env::var_os(name).is_some_and(|value| !value.is_empty());
        ignored.map(|argument| variable(&argument).to_owned()).filter(is_set).collect()
    }
}

/// The flag for the file of a secret has no heading, and follows the option that it belongs to.
fn is_taken(argument: &Arg) -> bool {
    let name = flag(argument);
    if argument.is_hide_set() {
        return ["admin-tokens-file", "token-keys-file", "public-url-file"].contains(&name);
    }
    let has_heading = argument.get_help_heading().is_some_and(|heading| HEADINGS.contains(&heading));
    ALSO.contains(&name) || (has_heading && !EXCEPT.contains(&name))
}

fn has_flag(argument: &Arg) -> bool {
    is_taken(argument) && !OF_THE_DEMO.contains(&flag(argument))
}

impl fmt::Debug for DevOptions {
    /// Leaves out the values, because some are secrets.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DevOptions").field("given", &self.given).finish_non_exhaustive()
    }
}

impl FromArgMatches for DevOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_given =
            |argument: &Arg| matches.value_source(argument.get_id().as_str()) == Some(ValueSource::CommandLine);
        let given = arguments::<Serve>().into_iter().filter(has_flag).filter(is_given);
        let given = given.map(|argument| flag(&argument).to_owned()).collect();
        Ok(Self { all: ServeOptions::collect(matches, has_flag), given })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for DevOptions {
    fn augment_args(command: Command) -> Command {
        let shown = |argument: Arg| {
            let is_first = FIRST.contains(&flag(&argument));
            argument.hide_short_help(!is_first).help_heading("Options of serve, with --empty")
        };
        command.args(arguments::<Serve>().into_iter().filter(has_flag).map(shown))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}
