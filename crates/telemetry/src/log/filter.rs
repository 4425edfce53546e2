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
    let without_lapin = (!text.contains("lapin")).then_some(WITHOUT_LAPIN);
    directives(text).chain(without_lapin).collect::<Vec<_>>().join(",").parse()
}

#[cfg(test)]
mod tests {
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
    fn a_filter_that_hides_every_line_is_refused() {
        for text in ["warning", "verbose", "hyper=debug", "recader=info", "warning,"] {
            let error = check_filter(text).expect_err(text);
            assert!(error.contains("hides every line") && error.contains("expected off, error, warn"), "{error}");
        }
        assert!(check_filter("recadero=loud").is_err_and(|error| error.contains(EXPECTED)));
    }
}
