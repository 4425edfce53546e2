//! The languages, and what both notices and the console say in them: causes of failures, numbers of events and times.

use std::time::Duration;

use recadero_core::attempts::attempt::FailureReason;
use recadero_core::failures::FailureCause;
use recadero_core::process::clock::{TimeUnit, in_whole_unit, rfc3339};

use crate::words::are_days;
use crate::{Text, Texts, count};

/// The language of e-mails and of the console.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Locale {
    /// English, which is also the default.
    En,
    /// Spanish.
    Es,
}

texts! {
    Wording {
        failure(reason: FailureReason, status: &str, limit: &str) {
            match reason {
                FailureReason::Timeout => {
                    en: format!("Timed out after {limit}"),
                    es: format!("Sin respuesta en {limit}"),
                }
                FailureReason::Dns => {
                    en: "Host name has no public address",
                    es: "El nombre de host no tiene una dirección pública",
                }
                FailureReason::Connect => { en: "Connection failed", es: "Error de conexión" }
                FailureReason::Tls => {
                    en: "TLS handshake failed or certificate not valid",
                    es: "Falló la conexión TLS o el certificado no es válido",
                }
                FailureReason::Protocol => {
                    en: "Invalid or incomplete HTTP response",
                    es: "Respuesta HTTP no válida o incompleta",
                }
                FailureReason::Blocked => { en: "URL not allowed", es: "URL no permitida" }
                FailureReason::Auth => {
                    en: "No access token from the token server",
                    es: "El servidor de tokens no emitió un token de acceso",
                }
                FailureReason::Status => { en: format!("HTTP {status}"), es: format!("HTTP {status}") }
            }
        }
        test_notice_title { en: "Test notice", es: "Aviso de prueba" }
        test_notice(name: &str) {
            en: format!("Notices about the webhooks of {name} will arrive here."),
            es: format!("Los avisos sobre los webhooks de {name} llegarán aquí."),
        }
        events(n: u64) { en: count(n, "event", "events"), es: count(n, "evento", "eventos") }
        seconds(n: u64) { en: count(n, "second", "seconds"), es: count(n, "segundo", "segundos") }
        minutes(n: u64) { en: count(n, "minute", "minutes"), es: count(n, "minuto", "minutos") }
        hours(n: u64) { en: count(n, "hour", "hours"), es: count(n, "hora", "horas") }
        days(n: u64) { en: count(n, "day", "days"), es: count(n, "día", "días") }
        date_and_time(date: &str, time: &str) {
            en: format!("{date} at {time} UTC"),
            es: format!("{date} a las {time} UTC"),
        }
    }
}

impl Locale {
    /// Parses the `locale` of a workspace.
    pub fn of(text: &str) -> Self {
        if text == "es" { Self::Es } else { Self::En }
    }

    /// Describes why an attempt failed. `timeout` is the time limit of attempts.
    pub fn failure_cause(self, cause: FailureCause, timeout: Duration) -> String {
        let status = cause.status.map(|status| status.to_string()).unwrap_or_default();
        (self.wording().failure)(cause.reason, &status, &self.duration(timeout))
    }

    /// The title and the text of a test notice. `name` is that of the workspace.
    pub fn test_notice(self, name: &str) -> (Text, String) {
        (self.wording().test_notice_title, (self.wording().test_notice)(name))
    }

    /// A number of events, such as "1 event" or "12 events".
    pub fn events(self, count: u64) -> String {
        (self.wording().events)(count)
    }

    /// A duration in the largest unit that gives a whole number.
    pub fn duration(self, time: Duration) -> String {
        let (count, unit) = in_whole_unit(time, TimeUnit::Hour);
        match unit {
            TimeUnit::Millisecond => format!("{count} ms"),
            TimeUnit::Second => (self.wording().seconds)(count),
            TimeUnit::Minute => (self.wording().minutes)(count),
            TimeUnit::Hour if are_days(count) => (self.wording().days)(count / 24),
            TimeUnit::Hour => (self.wording().hours)(count),
        }
    }

    /// Date and time, to the minute.
    pub fn date_and_time(self, unix_ms: u64) -> String {
        let text = rfc3339(unix_ms);
        (self.wording().date_and_time)(&text[..10], &text[11..16])
    }

    fn wording(self) -> &'static Wording {
        &Texts::of(self).wording
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_the_largest_unit_that_gives_a_whole_number() {
        let time = |locale: Locale, ms| locale.duration(Duration::from_millis(ms));
        assert_eq!(time(Locale::En, 30 * 60_000), "30 minutes");
        assert_eq!(time(Locale::En, 72 * 3_600_000), "72 hours");
        assert_eq!(time(Locale::Es, 720 * 3_600_000), "30 días");
        assert_eq!(time(Locale::En, 1_000), "1 second");
        assert_eq!(time(Locale::Es, 5_000), "5 segundos");
        assert_eq!(time(Locale::Es, 60_000), "1 minuto");
        assert_eq!(time(Locale::Es, 1_500), "1500 ms");
    }

    #[test]
    fn date_and_time_are_shown_to_the_minute() {
        assert_eq!(Locale::En.date_and_time(1_800_000_000_000), "2027-01-15 at 08:00 UTC");
        assert_eq!(Locale::Es.date_and_time(1_800_000_000_000), "2027-01-15 a las 08:00 UTC");
    }
}
