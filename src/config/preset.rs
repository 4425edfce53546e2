//! `RECADERO_PRESET`: other defaults for several options at once.
//!
//! A preset is a table of values that stand in for unset options, before they are checked. No other code knows of it,
//! so each of its parts is an option that can be set alone, and that wins.
//!
//! Rejected: a mode that the code asks for in many places. It would double what has to be tested.

use clap::ArgMatches;
use recadero_core::settings::policy::Limits;

/// The name of the only preset.
pub const GENERAL: &str = "general";

/// What a platform expects that has its own event types and no plans. `docs/reference/configuration.md` has this table.
pub const GENERAL_DEFAULTS: [(&str, &str); 10] = [
    ("success", "2xx"),
    ("on-exhausted", "hold"),
    ("quota-scope", "endpoint"),
    ("recovery", "1m,5m,15m"),
    ("recover-by-default", "true"),
    ("entitled-plans", "*"),
    ("unknown-event-types", "accept"),
    ("all-includes-unknown", "true"),
    ("built-in-event-types", "false"),
    ("console-wording", "general"),
];

/// The default of the option with this flag, if it depends on the preset or on other options. `own` has the options
/// without such defaults.
pub fn default_of(preset: Option<&str>, flag: &str, own: &ArgMatches) -> Option<String> {
    // An operator who has lowered a limit does not expect fifty times as much. One who has raised it does not expect less.
    if flag == "backlog-borrow" && has_lowered_backlog_limit(own) {
        return Some("false".to_owned());
    }
    let is_general = preset.is_some_and(|name| name.eq_ignore_ascii_case(GENERAL));
    let part = GENERAL_DEFAULTS.iter().find(|(name, _)| is_general && *name == flag);
    part.map(|(_, value)| (*value).to_owned())
}

fn has_lowered_backlog_limit(own: &ArgMatches) -> bool {
    let is_lower = |id: &str, default: u64| matches!(own.try_get_one::<u64>(id), Ok(Some(value)) if *value < default);
    let defaults = Limits::default();
    is_lower("backlog_max_events", defaults.backlog_events) || is_lower("backlog_max_bytes", defaults.backlog_bytes)
}
