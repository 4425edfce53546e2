//! What an e-mail says about a backlog: how late new events are, and what lets the endpoint catch up.

use std::time::Duration;

use recadero_core::process::clock::rounded_up;
use recadero_core::reporting::remedies::{Obstacle, Remedy};
use recadero_texts::{Text, Texts};

use super::facts::Facts;

/// The best remedy, if the endpoint has a backlog and its owner can do something about it.
pub fn remedy(facts: &Facts) -> Option<Remedy> {
    let has_backlog = facts.endpoint.as_ref().is_some_and(|endpoint| endpoint.backlog_events > 0);
    if !has_backlog || facts.is_our_outage {
        return None;
    }
    facts.speed?.remedies().first().copied()
}

/// The advice for an enabled endpoint that needs no repair.
pub fn advice(texts: &Texts, facts: &Facts) -> Option<Text> {
    if facts.is_our_outage {
        return Some(texts.mail.after_our_outage);
    }
    if facts.speed?.obstacle == Some(Obstacle::Held) && !facts.endpoint.as_ref()?.paused {
        return Some(texts.mail.starting);
    }
    remedy(facts).map(texts.speed_up.advice)
}

/// How long the waiting events take. `None` if that is not known, or the endpoint is not delivering them.
pub fn delay(facts: &Facts) -> Option<Duration> {
    let endpoint = facts.endpoint.as_ref()?;
    if remedy(facts).is_none() || endpoint.health.probe.is_some() {
        return None;
    }
    let delay_ms = facts.speed?.time_ms(endpoint.backlog_events)?;
    Some(rounded_up(delay_ms.div_ceil(1_000).max(1)))
}
