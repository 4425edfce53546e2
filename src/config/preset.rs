//! `RECADERO_PRESET`: other defaults for several options at once.
//!
//! A preset is a table of values that stand in for unset options, before anything is parsed. No other code knows of it,
//! so each of its parts is an option that can be set alone, and that wins.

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

/// The default that a preset gives the option with this flag.
pub fn default_of(preset: Option<&str>, flag: &str) -> Option<String> {
    let part = GENERAL_DEFAULTS.iter().find(|(name, _)| preset == Some(GENERAL) && *name == flag);
    part.map(|(_, value)| (*value).to_owned())
}
