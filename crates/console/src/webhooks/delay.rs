//! What delays the events of a webhook that works, in words.

use recadero_api::endpoints::forecast::Forecast;
use recadero_api::endpoints::health::{Health, HealthState};
use recadero_api::endpoints::lag::{Lag, about};
use recadero_core::store::scans::Discard;

use crate::texts::Texts;
use crate::widgets::timestamp::duration;

pub struct Delay {
    pub text: String,
    /// Whether the owner should do something.
    pub is_warning: bool,
}

impl Delay {
    /// What the measured speeds say.
    pub fn measured(texts: &Texts, health: &Health, forecast: Forecast) -> Self {
        let texts = &texts.delay;
        let mut late = (texts.late)(&duration(forecast.delay));
        if forecast.is_full {
            late = format!("{} {late}", texts.full);
        }
        if let Some(pace) = health.found_pace {
            late = format!("{} {late}", (texts.found_pace)(pace));
        }
        if let Some(time) = forecast.catch_up {
            return Self { text: format!("{late} {}", (texts.catches_up)(&duration(time))), is_warning: false };
        }
        let mut sentences = vec![late.as_str(), texts.stays_behind];
        if health.is_overloaded || health.state == HealthState::Paced && health.found_pace.is_none() {
            sentences.push(texts.overloaded);
        }
        Self { text: sentences.join(" "), is_warning: true }
    }

    /// What to say about a webhook that is behind, if neither a forecast nor its health says anything.
    pub fn estimated(texts: &Texts, lag: &Lag) -> Option<Self> {
        if !lag.is_behind || lag.remedies.is_empty() {
            return None;
        }
        let text = match lag.delay_ms {
            Some(delay_ms) => (texts.delay.late)(&duration(about(delay_ms))),
            None if lag.speed.chat_interval_us.is_some() => texts.speed_up.chat_limit.to_owned(),
            None => return None,
        };
        Some(Self { text, is_warning: false })
    }

    /// Adds the best remedy, if the delay will not end soon by itself.
    pub fn advise(&mut self, texts: &Texts, lag: &Lag) {
        self.is_warning |= lag.is_lasting;
        if let Some(remedy) = lag.remedies.first()
            && self.is_warning
        {
            self.text = format!("{} {}", self.text, (texts.speed_up.advice)(*remedy));
        }
    }

    pub fn of_discard(texts: &Texts, discard: Discard) -> Self {
        let text = if discard.enables { texts.enable.still_discarding } else { texts.enable.discarding };
        Self { text: text.to_owned(), is_warning: false }
    }

    /// Returns `None` if nothing but earlier events delays an event, or if the endpoint's state explains the delay.
    pub fn of(texts: &Texts, health: &Health) -> Option<Self> {
        let texts = &texts.delay;
        if health.needs_rate {
            return Some(Self { text: texts.needs_rate.to_owned(), is_warning: false });
        }
        let backlog_time = health.backlog_time.map(|time| (texts.backlog_time)(&duration(time)));
        let text = match (health.state, backlog_time) {
            (HealthState::Starting, _) => match health.slowed_for {
                Some(time) => (texts.slowed)(&duration(time)),
                None => texts.starting.to_owned(),
            },
            (HealthState::Ok | HealthState::Paced, Some(backlog_time)) if health.is_overloaded => {
                format!("{} {backlog_time}", texts.overloaded)
            }
            (HealthState::Paced, Some(backlog_time)) => match health.found_pace {
                Some(pace) => format!("{} {backlog_time}", (texts.found_pace)(pace)),
                None => backlog_time,
            },
            _ => return None,
        };
        Some(Self { text, is_warning: health.is_overloaded })
    }
}
