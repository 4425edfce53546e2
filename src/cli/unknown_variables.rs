//! Finds environment variables that look like options but are none, usually because of a typing mistake.

use std::collections::BTreeSet;

use clap::CommandFactory;

use super::Cli;

/// The beginning of the names of all variables of Recadero.
const PREFIX: &str = "RECADERO_";

/// The prefix of variables that only test builds read.
const TEST_PREFIX: &str = "RECADERO_TEST_";

/// The lowest similarity of a name that is suggested, from 0 to 1. One wrong word of three is less similar.
const SIMILARITY_MIN: f64 = 0.6;

/// A variable that no command reads.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UnknownVariable {
    pub name: String,
    /// The most similar name of an option, if there is one.
    pub nearest: Option<String>,
}

/// Returns the unknown variables of this process.
pub fn unknown_variables() -> Vec<UnknownVariable> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    find(names, &known_variables())
}

fn find(names: impl Iterator<Item = String>, known: &BTreeSet<String>) -> Vec<UnknownVariable> {
    let is_ignored = |name: &str| is_service_link(name) || cfg!(feature = "testing") && name.starts_with(TEST_PREFIX);
    let unknown = names.filter(|name| name.starts_with(PREFIX) && !known.contains(name) && !is_ignored(name));
    let unknown: BTreeSet<_> = unknown.collect();
    let nearest = |name: &str| {
        let similar =
            known.iter().map(|known| (strsim::normalized_damerau_levenshtein(&known[PREFIX.len()..], name), known));
        let (similarity, nearest) = similar.max_by(|(a, _), (b, _)| a.total_cmp(b))?;
        (similarity >= SIMILARITY_MIN).then(|| nearest.clone())
    };
    unknown.into_iter().map(|name| UnknownVariable { nearest: nearest(&name[PREFIX.len()..]), name }).collect()
}

/// The variables of all commands. A container often has those of several.
fn known_variables() -> BTreeSet<String> {
    let mut variables = BTreeSet::new();
    let mut commands = vec![Cli::command()];
    while let Some(command) = commands.pop() {
        let of_command = command.get_arguments().filter_map(|argument| argument.get_env()?.to_str());
        variables.extend(of_command.filter(|name| name.starts_with(PREFIX)).map(str::to_owned));
        commands.extend(command.get_subcommands().cloned());
    }
    variables
}

/// Whether Kubernetes sets the variable for a service whose name begins with `recadero`: `RECADERO_SERVICE_HOST`,
/// `RECADERO_PORT_8080_TCP_ADDR` and others.
fn is_service_link(name: &str) -> bool {
    name.contains("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.ends_with("_PORT")
        || name.contains("_PORT_")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unknown(names: &[&str]) -> Vec<(String, Option<String>)> {
        let found = find(names.iter().map(ToString::to_string), &known_variables());
        found.into_iter().map(|variable| (variable.name, variable.nearest)).collect()
    }

    #[test]
    fn an_unknown_variable_comes_with_the_nearest_name() {
        for (name, nearest) in [
            ("RECADERO_AMQP_URI", Some("RECADERO_AMQP_URL")),
            ("RECADERO_REDISURL", Some("RECADERO_REDIS_URL")),
            ("RECADERO_MAX_INFLIGTH", Some("RECADERO_MAX_INFLIGHT")),
            ("RECADERO_SMTP_URL_FIEL", Some("RECADERO_SMTP_URL_FILE")),
            ("RECADERO_QWXZ", None),
        ] {
            assert_eq!(unknown(&[name]), [(name.to_owned(), nearest.map(str::to_owned))]);
        }
    }

    #[test]
    fn variables_of_any_command_of_other_programs_and_of_kubernetes_are_no_mistakes() {
        let known = ["RECADERO_AMQP_URL", "RECADERO_ADMIN_TOKENS_FILE", "RECADERO_API_TOKEN", "RECADERO_ALLOW_PORTS"];
        let others = ["PATH", "AMQP_URI"];
        let links = [
            "RECADERO_SERVICE_HOST",
            "RECADERO_SERVICE_PORT_HTTP",
            "RECADERO_PORT",
            "RECADERO_PORT_8080_TCP_ADDR",
            "RECADERO_OPS_PORT_9464_TCP",
        ];
        assert_eq!(unknown(&[&known[..], &others, &links].concat()), []);
        assert!(!known_variables().iter().any(|name| is_service_link(name)), "an option looks like a service link");
    }
}
