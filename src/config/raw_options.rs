//! The options as text, before clap parses them into the typed structs of [`options`](super::options).
//!
//! Parsing has two steps. First, clap collects text from the command line and the environment in [`RawOptions`]. Then
//! [`RawOptions::parse`] reads files, [trims](super::spelling) the values, drops empty ones, and passes the rest to the parser that clap derives.
//!
//! Rejected: typed values in the first step. Clap treats an empty variable as a value, cannot read a value from a file,
//! and prints errors of several lines that repeat secrets.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::error::Error;
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::marker::PhantomData;

use clap::builder::{PossibleValue, Resettable, TypedValueParser};
use clap::error::{ContextKind, ContextValue};
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};

use super::options::Serve;
use super::parse::invalid;
use super::{preset, spelling};
use crate::input;

/// The maximum size of a file that contains a value.
const FILE_BYTES_MAX: u64 = 64 << 10;

/// An invalid configuration: one line that names the option and never contains a secret. The exit status is 2.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{option}: {problem}")]
pub struct ConfigError {
    /// The option's flag and environment variable.
    pub option: String,
    /// What is wrong, and what to do about it.
    pub problem: String,
}

impl ConfigError {
    /// A problem with the option that has this flag, given without dashes.
    pub fn new(name: &str, problem: impl fmt::Display) -> Self {
        // Messages of other libraries can have several lines.
        let problem = problem.to_string().split(char::is_control).collect::<Vec<_>>().join(" ");
        Self { option: format!("--{name} ({})", variable_of::<Serve>(name)), problem }
    }

    /// A problem that a server has reported. It is about the first option whose variable the text mentions, or else about
    /// the one with this flag.
    pub fn reported(name: &str, problem: impl fmt::Display) -> Self {
        let problem = problem.to_string();
        let arguments = derived::<Serve>();
        let mut words = problem.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let mentioned = words.find_map(|word| arguments.iter().find(|argument| variable(argument) == word));
        Self::new(mentioned.map_or(name, flag), &problem)
    }

    /// The option's flag without dashes. `None` for the variables of libraries, which have none.
    pub fn flag(&self) -> Option<&str> {
        self.option.strip_prefix("--")?.split(' ').next()
    }
}

impl From<clap::Error> for ConfigError {
    fn from(error: clap::Error) -> Self {
        let context = |kind| match error.get(kind) {
            Some(ContextValue::String(text)) => text.as_str(),
            _ => "",
        };
        let problem = match (error.source(), error.get(ContextKind::ValidValue)) {
            (Some(source), _) => source.to_string(),
            (None, Some(ContextValue::Strings(choices))) => {
                invalid(context(ContextKind::InvalidValue), format!("one of {}", choices.join(", ")))
            }
            (None, _) => error.kind().to_string(),
        };
        // The argument is shown with its placeholder: `--log-format <FORMAT>`.
        let name = context(ContextKind::InvalidArg).trim_start_matches('-').split(' ').next().unwrap_or_default();
        Self::new(name, problem)
    }
}

/// The options in `T` as text, by the names of their flags. It does not implement `Debug`, because some are secrets.
#[derive(Clone)]
pub struct RawOptions<T>(BTreeMap<String, OsString>, PhantomData<T>);

impl<T: Args> RawOptions<T> {
    /// Creates options from pairs of a flag without dashes and a value, without a command line.
    pub fn from_pairs<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        Self(pairs.into_iter().map(|(name, value)| (name.to_owned(), value.into())).collect(), PhantomData)
    }

    /// Overrides options. A value set here also replaces one from a file.
    #[must_use]
    pub fn with<'a>(mut self, pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Self {
        for (name, value) in pairs {
            self.0.remove(&file_flag(name));
            self.0.insert(name.to_owned(), value.into());
        }
        self
    }

    /// Removes an option, as if it was never set.
    #[must_use]
    pub fn without(mut self, name: &str) -> Self {
        self.0.remove(name);
        self.0.remove(&file_flag(name));
        self
    }

    /// Whether an option has a value, or a file with one.
    pub fn is_set(&self, name: &str) -> bool {
        [name, &file_flag(name)].into_iter().any(|name| self.0.get(name).is_some_and(|value| !value.is_empty()))
    }

    /// Whether an option whose flag begins with `prefix` names a file.
    pub(super) fn has_file(&self, prefix: &str) -> bool {
        self.0.iter().any(|(name, value)| name.starts_with(prefix) && name.ends_with("-file") && !value.is_empty())
    }

    /// The environment variables that give another process the same options.
    pub fn environment(&self) -> impl Iterator<Item = (String, &OsStr)> {
        self.0.iter().map(|(name, value)| (variable_of::<T>(name), value.as_os_str()))
    }

    /// The options that are also in `U`. The others are not read.
    pub(super) fn only<U>(&self) -> RawOptions<U> {
        RawOptions(self.0.clone(), PhantomData)
    }

    /// Reads the command line and the environment. The command has only the options for which `has_flag` is true.
    pub(super) fn collect(matches: &ArgMatches, has_flag: fn(&Arg) -> bool) -> Self {
        let mut values = BTreeMap::new();
        for argument in arguments::<T>() {
            let id = argument.get_id().as_str();
            let is_given = has_flag(&argument) && matches.value_source(id) == Some(ValueSource::CommandLine);
            let given = is_given.then(|| matches.get_one::<OsString>(id)).flatten().filter(|value| !value.is_empty());
            // An empty flag is treated as unset, so the environment variable applies.
            let value = given.cloned().or_else(|| std::env::var_os(variable(&argument)));
            values.extend(value.map(|value| (flag(&argument).to_owned(), value)));
        }
        Self(values, PhantomData)
    }

    /// Parses the values into their types.
    pub(super) fn parse(&self) -> Result<T, ConfigError> {
        let (arguments, mut flags) = (derived::<T>(), Vec::new());
        let normal = |argument: &Arg| {
            let text = self.text(argument).and_then(|text| spelling::normal(argument, &text));
            text.map_err(|problem| ConfigError::new(flag(argument), problem))
        };
        let preset = arguments.iter().find(|argument| flag(argument) == "preset").map(normal).transpose()?.flatten();
        let mut unset = Vec::new();
        for argument in &arguments {
            match normal(argument)? {
                Some(text) => flags.push(format!("--{}={text}", flag(argument))),
                None => unset.push(flag(argument)),
            }
        }
        let command = T::augment_args(Command::new("options").no_binary_name(true));
        let mut command = command.mut_args(|argument| in_any_letter_case(argument.env(Resettable::Reset)));
        let own = command.try_get_matches_from_mut(&flags)?;
        for name in unset {
            flags.extend(preset::default_of(preset.as_deref(), name, &own).map(|text| format!("--{name}={text}")));
        }
        let matches = command.try_get_matches_from(flags)?;
        Ok(T::from_arg_matches(&matches)?)
    }

    /// The values that are valid, but probably not what was meant.
    pub(super) fn doubts(&self) -> Vec<ConfigError> {
        let doubt = |argument: Arg| {
            let doubt = spelling::doubt(&argument, &self.text(&argument).ok()?)?;
            Some(ConfigError::new(flag(&argument), doubt))
        };
        derived::<T>().into_iter().filter_map(doubt).collect()
    }

    /// The value of an option, or the content of its file. It is empty if the option is unset.
    fn text(&self, argument: &Arg) -> Result<String, String> {
        let own_text = |name: &str| match self.0.get(name).map(|value| value.to_str()) {
            Some(None) => Err("is not UTF-8".to_owned()),
            text => Ok(text.flatten().map(str::trim).filter(|text| !text.is_empty())),
        };
        match (own_text(flag(argument))?, own_text(&file_flag(flag(argument)))?) {
            (Some(_), Some(_)) => {
                let variable = variable(argument);
                Err(format!("{variable} and {variable}_FILE are both set; remove one"))
            }
            (None, Some(path)) => {
                input::read_text(path, FILE_BYTES_MAX).map_err(|problem| format!("{path:?} {problem}"))
            }
            (text, None) => Ok(text.unwrap_or_default().to_owned()),
        }
    }
}

impl<T: Args> FromArgMatches for RawOptions<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self::collect(matches, |_| true))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl<T: Args> Args for RawOptions<T> {
    fn augment_args(command: Command) -> Command {
        command.args(arguments::<T>())
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// The arguments that clap derives for `T`.
fn derived<T: Args>() -> Vec<Arg> {
    T::augment_args(Command::new("options")).get_arguments().cloned().collect()
}

/// The same arguments for the command line. They accept any text, and each secret has another one for a file.
pub(super) fn arguments<T: Args>() -> Vec<Arg> {
    let mut arguments = Vec::new();
    for derived in derived::<T>() {
        let any_text = AnyText(derived.get_possible_values());
        let is_secret = derived.is_hide_env_values_set();
        let mut argument = derived.value_parser(any_text).value_delimiter(Resettable::Reset).action(ArgAction::Set);
        if is_secret {
            let (name, variable) = (file_flag(flag(&argument)), format!("{}_FILE", variable(&argument)));
            let help = argument.get_help().map(ToString::to_string).unwrap_or_default();
            argument = argument.help(format!("{help} [or from a file: {variable}]"));
            if let Some(long_help) = argument.get_long_help().map(ToString::to_string) {
                argument = argument.long_help(format!("{long_help} [or from a file: {variable}]"));
            }
            let file = Arg::new(name.clone()).long(name).env(variable).value_name("FILE").hide(true);
            arguments.push(file.value_parser(clap::value_parser!(OsString)));
        }
        // The help shows no value from the environment, whether it is a secret or not.
        arguments.push(argument.hide_env_values(true));
    }
    arguments
}

pub(super) fn flag(argument: &Arg) -> &str {
    argument.get_long().expect("every option has a flag")
}

fn file_flag(name: &str) -> String {
    format!("{name}-file")
}

pub(super) fn variable(argument: &Arg) -> &str {
    argument.get_env().and_then(OsStr::to_str).expect("every option has a variable")
}

fn variable_of<T: Args>(name: &str) -> String {
    let arguments = arguments::<T>();
    let argument = arguments.iter().find(|argument| flag(argument) == name);
    variable(argument.expect("the name of an option")).to_owned()
}

/// Accepts any text, but shows the possible values in the help and in completions.
#[derive(Clone)]
struct AnyText(Vec<PossibleValue>);

impl TypedValueParser for AnyText {
    type Value = OsString;

    fn parse_ref(&self, _: &Command, _: Option<&Arg>, value: &OsStr) -> Result<OsString, clap::Error> {
        Ok(value.to_owned())
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        if self.0.is_empty() { None } else { Some(Box::new(self.0.iter().cloned())) }
    }
}

/// Templates write `True`, which clap's parser of Booleans refuses even with `ignore_case`.
fn in_any_letter_case(argument: Arg) -> Arg {
    let argument = argument.ignore_case(true);
    if argument.get_value_parser().type_id() == TypeId::of::<bool>() {
        argument.value_parser(super::parse::choice(&[("true", true), ("false", false)]))
    } else {
        argument
    }
}
