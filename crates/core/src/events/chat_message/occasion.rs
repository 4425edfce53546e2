//! Why a message is posted. Readers take a message for news, so every other one says what it is.

use std::time::Duration;

/// An event that has waited longer says so. The default retries take three minutes.
const NEWS_WAIT_MAX: Duration = Duration::from_secs(5 * 60);

/// Why a message is posted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Occasion {
    /// Somebody tests the endpoint.
    Test,
    /// An event is delivered.
    Event {
        /// The time since it was received.
        waited: Duration,
    },
    /// An earlier event is sent again.
    Resend {
        /// The time since somebody asked for that.
        waited: Duration,
    },
}

impl Occasion {
    /// An event that has just happened.
    pub const NEWS: Self = Self::Event { waited: Duration::ZERO };

    /// The words that precede the title. News has none.
    pub(super) fn mark(self, language: &str) -> Option<String> {
        let say = |en: &str, es: &str| Some(if language == "es" { es } else { en }.to_owned());
        match self {
            Self::Test => say("Test with invented data", "Prueba con datos inventados"),
            Self::Event { waited } if waited <= NEWS_WAIT_MAX => None,
            Self::Event { waited } => {
                let time = in_words(waited, language);
                say(&format!("Delayed by {time}"), &format!("Con {time} de retraso"))
            }
            Self::Resend { waited } if waited <= NEWS_WAIT_MAX => {
                say("Earlier event, resent", "Evento anterior, reenviado")
            }
            Self::Resend { waited } => {
                let time = in_words(waited, language);
                say(&format!("Earlier event, resent {time} ago"), &format!("Evento anterior, reenviado hace {time}"))
            }
        }
    }
}

/// A time of several minutes, in the largest unit of which it has at least two.
fn in_words(time: Duration, language: &str) -> String {
    let minutes = time.as_secs() / 60;
    let hours = minutes / 60;
    let days = hours / 24;
    let say = |count: u64, en: &str, es: &str| format!("{count} {}", if language == "es" { es } else { en });
    if days >= 2 {
        say(days, "days", "días")
    } else if hours >= 2 {
        say(hours, "hours", "horas")
    } else {
        say(minutes, "minutes", "minutos")
    }
}
