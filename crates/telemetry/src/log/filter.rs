//! The log's filter (`RECADERO_LOG`): a level, or levels of modules.
//!
//! `tracing` takes a word that is not a level for the name of a module. The filter `warning` is valid for it, and hides
//! every line. [`check_filter`] refuses such filters.
//!
//! Rejected: `EnvFilter`, which can also filter by spans. Recadero has no spans.

use tracing_subscriber::filter::{LevelFilter, ParseError, Targets};

/// The beginning of the names of all modules of Recadero.
const OWN_MODULES: &str = "recadero";

/// Disables lapin's log lines. lapin also returns every error that it logs. Recadero logs these errors once per
/// outage, and some of them are expected, such as the absence of a queue. A filter that mentions lapin enables them.
const WITHOUT_LAPIN: &str = "lapin=off";

/// Names that modules have in other releases, each with its name in this one. A filter may use either.
const OTHER_NAMES: [(&str, &str); 45] = [
    ("recadero::command", "recadero::cli"),
    ("recadero::command::dev", "recadero::dev"),
    ("recadero::consume", "recadero_intake"),
    ("recadero::consume::amqp", "recadero_amqp"),
    ("recadero::deliver", "recadero_delivery"),
    ("recadero::deliver::guard", "recadero_sender::dns"),
    ("recadero::deliver::send", "recadero_sender"),
    ("recadero::deliver::sweeper", "recadero_delivery::maintenance"),
    ("recadero::notify", "recadero_notify"),
    ("recadero::notify::mail", "recadero_notify::smtp"),
    ("recadero::observe", "recadero_telemetry"),
    ("recadero::observe::trace", "recadero_telemetry::otlp"),
    ("recadero::operate", "recadero_api"),
    ("recadero::operate::console", "recadero_console"),
    ("recadero::store::redis", "recadero_redis"),
    ("recadero::store::redis::intake", "recadero_redis::append"),
    ("recadero::store::redis::server", "recadero_redis::connection"),
    ("recadero_api::sample", "recadero_api::setup::sample"),
    ("recadero_api::token_generations", "recadero_api::access::token_generations"),
    ("recadero_cli::cli", "recadero::cli"),
    ("recadero_cli::config", "recadero::config"),
    ("recadero_cli::dns", "recadero_sender::dns"),
    ("recadero_cli::notify", "recadero_notify"),
    ("recadero_cli::observe::event_schemas", "recadero_telemetry::event_schemas"),
    ("recadero_cli::observe::otlp", "recadero_telemetry::otlp"),
    ("recadero_clients::consume::amqp", "recadero_amqp"),
    ("recadero_clients::observe::health", "recadero_telemetry::health"),
    ("recadero_clients::observe::metrics", "recadero_telemetry::metrics"),
    ("recadero_clients::store::redis", "recadero_redis"),
    ("recadero_clients::tls", "recadero_core::security::tls"),
    ("recadero_core::observe::log", "recadero_telemetry::log"),
    ("recadero_delivery::consume", "recadero_intake"),
    ("recadero_delivery::deliver", "recadero_delivery"),
    ("recadero_delivery::deliver::resolve", "recadero_sender::resolve"),
    ("recadero_delivery::deliver::send", "recadero_sender"),
    ("recadero_delivery::notify", "recadero_notify"),
    ("recadero_dev::app", "recadero::app"),
    ("recadero_dev::command", "recadero::command"),
    ("recadero_dev::dev", "recadero::dev"),
    ("recadero_redis::commit", "recadero_redis::lease::commit"),
    ("recadero_redis::format", "recadero_redis::membership::format"),
    ("recadero_web::api", "recadero_api"),
    ("recadero_web::api::sample", "recadero_api::setup::sample"),
    ("recadero_web::api::token_generations", "recadero_api::access::token_generations"),
    ("recadero_web::console", "recadero_console"),
];

const EXPECTED: &str = "expected off, error, warn, info, debug or trace, or a filter such as info,recadero=debug";

/// Checks a filter.
///
/// # Errors
/// Returns what is wrong and what is expected, in one line.
pub fn check_filter(text: &str) -> Result<(), String> {
    if let Err(error) = parse_filter(text) {
        return Err(format!("invalid value {text:?}: {error}; {EXPECTED}"));
    }
    match directives(text).any(applies_to_own_lines) {
        true => Ok(()),
        false => Err(format!("invalid value {text:?}: it hides every line of Recadero; {EXPECTED}")),
    }
}

fn directives(filter: &str) -> impl Iterator<Item = &str> {
    filter.split(',').map(str::trim).filter(|directive| !directive.is_empty())
}

/// Whether a directive is about lines of Recadero: `info` or `recadero=debug`, but not `hyper=debug`.
fn applies_to_own_lines(directive: &str) -> bool {
    let target = directive.split('=').next().unwrap_or_default();
    target.parse::<LevelFilter>().is_ok() || target.starts_with(OWN_MODULES)
}

pub(super) fn parse_filter(text: &str) -> Result<Targets, ParseError> {
    let without_lapin = Some(WITHOUT_LAPIN).filter(|_| !text.contains("lapin"));
    let written: Targets = directives(text).chain(without_lapin).collect::<Vec<_>>().join(",").parse()?;
    // Of two levels for a module, the later one applies. So it is the one of the longer name, or the one that was written.
    let mut levels: Vec<_> = written.iter().collect();
    levels.sort_by_key(|(name, _)| name.len());
    let added = levels.iter().flat_map(|(name, level)| own_names(name).map(|own| (own, *level)));
    let all = Targets::new().with_targets(added).with_targets(written.iter());
    Ok(written.default_level().into_iter().fold(all, Targets::with_default))
}

/// The modules that a name from another release stands for, as far as the name itself does not cover them.
fn own_names(name: &str) -> impl Iterator<Item = String> {
    OTHER_NAMES.iter().filter_map(move |(other, own)| match name.strip_prefix(other) {
        Some(submodule) => Some(format!("{own}{submodule}")),
        None => (other.starts_with(name) && !own.starts_with(name)).then(|| (*own).to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use tracing::Level;

    use super::*;

    #[test]
    fn levels_and_directives_are_accepted() {
        let levels = ["off", "error", "warn", "info", "debug", "trace", "INFO"];
        for text in
            levels.into_iter().chain(["info,recadero=debug", "recadero_delivery=trace", "warn,hyper=debug", "info,"])
        {
            assert_eq!(check_filter(text), Ok(()), "{text}");
        }
    }

    #[test]
    fn a_filter_may_name_modules_as_other_releases_do() {
        let filter = "warn,recadero_core=debug,recadero_delivery::deliver=info,recadero_delivery::notify::mail=off";
        let filter = parse_filter(filter).unwrap();
        let shows = |module, level| filter.would_enable(module, &level);
        assert!(shows("recadero_telemetry::log", Level::DEBUG) && !shows("recadero_telemetry::otlp", Level::INFO));
        assert!(shows("recadero_delivery::worker", Level::INFO) && shows("recadero_sender::egress", Level::INFO));
        assert!(!shows("recadero_notify::mail", Level::ERROR) && shows("recadero_notify", Level::WARN));
    }

    #[test]
    fn a_filter_of_the_first_release_selects_the_same_lines() {
        for (name, module) in [
            ("recadero::command", "recadero::cli::serve::startup"),
            ("recadero::command", "recadero::dev::traffic"),
            ("recadero::command::serve", "recadero::cli::serve"),
            ("recadero::deliver", "recadero_delivery::claims"),
            ("recadero::deliver::guard::system", "recadero_sender::dns::system"),
            ("recadero::deliver::sweeper", "recadero_delivery::maintenance"),
            ("recadero::notify::mail", "recadero_notify::smtp"),
            ("recadero::observe::log", "recadero_telemetry::log"),
            ("recadero::observe::trace::export", "recadero_telemetry::otlp::export"),
            ("recadero::operate", "recadero_api::serve"),
            ("recadero::store", "recadero_redis::open"),
        ] {
            let only = parse_filter(&format!("off,{name}=info")).unwrap();
            assert!(only.would_enable(module, &Level::INFO), "{name} shows {module}");
            assert!(!only.would_enable("recadero::app", &Level::ERROR), "{name} shows nothing else");
            let without = parse_filter(&format!("info,{name}=off")).unwrap();
            assert!(!without.would_enable(module, &Level::ERROR), "{name} hides {module}");
        }
    }

    #[test]
    fn a_filter_that_hides_every_line_is_refused() {
        for text in ["warning", "verbose", "hyper=debug", "recader=info", "warning,"] {
            let error = check_filter(text).expect_err(text);
            assert!(error.contains("hides every line") && error.contains("expected off, error, warn"), "{error}");
        }
        assert!(check_filter("recadero=loud").is_err_and(|error| error.contains(EXPECTED)));
    }
}
