//! The options that decide which messages are valid events, for a command that checks messages without the service.

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use recadero_core::events::event_types::EventTypes;

use super::options::Rules;
use super::raw_options::{ConfigError, RawOptions, arguments};

/// The rules that such a command has flags for. It reads the others only from the environment.
const FLAGS: [&str; 6] = [
    "preset",
    "built-in-event-types",
    "extra-event-types",
    "event-types-file",
    "unknown-event-types",
    "max-event-bytes",
];

/// What a valid event is.
#[derive(Clone, Debug)]
pub struct EventRules {
    /// The accepted event types.
    pub types: EventTypes,
    /// The maximum size of a message's body.
    pub event_bytes_max: usize,
}

/// The options of [`EventRules`], not yet validated.
#[derive(Clone)]
pub struct EventRuleOptions(RawOptions<Rules>);

impl EventRuleOptions {
    /// Validates the options.
    pub fn check(&self) -> Result<EventRules, ConfigError> {
        let rules = self.0.parse()?;
        Ok(EventRules { types: super::event_types(&rules, None)?, event_bytes_max: rules.max_event_bytes as usize })
    }

    /// Whether a file of event types is named.
    pub(crate) fn has_types_file(&self) -> bool {
        self.0.is_set("event-types-file")
    }
}

fn has_flag(argument: &Arg) -> bool {
    argument.get_long().is_some_and(|flag| FLAGS.contains(&flag))
}

impl FromArgMatches for EventRuleOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self(RawOptions::collect(matches, has_flag)))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for EventRuleOptions {
    fn augment_args(command: Command) -> Command {
        let flags = arguments::<Rules>().into_iter().filter(has_flag);
        command.args(flags.map(|flag| flag.help_heading("Event types")))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}
