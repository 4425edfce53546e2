//! Translates what notices and the console show into English and Spanish: causes of failures, numbers of events, times
//! and the test notice.

use std::time::Duration;

use crate::clock::{TimeUnit, in_whole_unit, rfc3339};
use crate::decide::attempt::FailureReason;
use crate::failures::FailureCause;

/// The language of e-mails and of the console.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Locale {
    /// English, which is also the default.
    En,
    /// Spanish.
    Es,
}

impl Locale {
    /// Parses the `locale` of a workspace (contract, section 5).
    pub fn of(text: &str) -> Self {
        if text == "es" { Self::Es } else { Self::En }
    }

    /// Describes why an attempt failed. `timeout` is the time limit of attempts.
    pub fn failure_cause(self, cause: FailureCause, timeout: Duration) -> String {
        let status = cause.status.map(|status| status.to_string()).unwrap_or_default();
        let limit = self.duration(timeout);
        match (self, cause.reason) {
            (Self::En, FailureReason::Timeout) => format!("Timed out after {limit}"),
            (Self::En, FailureReason::Dns) => "Host name has no public address".to_owned(),
            (Self::En, FailureReason::Connect) => "Connection failed".to_owned(),
            (Self::En, FailureReason::Tls) => "TLS handshake failed or certificate not valid".to_owned(),
            (Self::En, FailureReason::Protocol) => "Invalid or incomplete HTTP response".to_owned(),
            (Self::En, FailureReason::Blocked) => "URL not allowed".to_owned(),
            (Self::En, FailureReason::Auth) => "No access token from the token server".to_owned(),
            (Self::Es, FailureReason::Timeout) => format!("Sin respuesta en {limit}"),
            (Self::Es, FailureReason::Dns) => "El nombre de host no tiene una dirección pública".to_owned(),
            (Self::Es, FailureReason::Connect) => "Error de conexión".to_owned(),
            (Self::Es, FailureReason::Tls) => "Falló la conexión TLS o el certificado no es válido".to_owned(),
            (Self::Es, FailureReason::Protocol) => "Respuesta HTTP no válida o incompleta".to_owned(),
            (Self::Es, FailureReason::Blocked) => "URL no permitida".to_owned(),
            (Self::Es, FailureReason::Auth) => "El servidor de tokens no emitió un token de acceso".to_owned(),
            (Self::En | Self::Es, FailureReason::Status) => format!("HTTP {status}"),
        }
    }

    /// The title and the text of a test notice. `name` is that of the workspace.
    pub fn test_notice(self, name: &str) -> (&'static str, String) {
        match self {
            Self::En => ("Test notice", format!("Notices about the webhooks of {name} will arrive here.")),
            Self::Es => ("Aviso de prueba", format!("Los avisos sobre los webhooks de {name} llegarán aquí.")),
        }
    }

    /// A number of events, such as "1 event" or "12 events".
    pub fn events(self, count: u64) -> String {
        match (self, count) {
            (Self::En, 1) => "1 event".to_owned(),
            (Self::En, _) => format!("{count} events"),
            (Self::Es, 1) => "1 evento".to_owned(),
            (Self::Es, _) => format!("{count} eventos"),
        }
    }

    /// A duration in the largest unit that gives a whole number.
    pub fn duration(self, time: Duration) -> String {
        let (count, unit) = in_whole_unit(time, TimeUnit::Hour);
        let name = match (self, unit) {
            (_, TimeUnit::Millisecond) => return format!("{count} ms"),
            (Self::En, TimeUnit::Second) => "second",
            (Self::En, TimeUnit::Minute) => "minute",
            (Self::En, TimeUnit::Hour) => "hour",
            (Self::Es, TimeUnit::Second) => "segundo",
            (Self::Es, TimeUnit::Minute) => "minuto",
            (Self::Es, TimeUnit::Hour) => "hora",
        };
        format!("{count} {name}{}", if count == 1 { "" } else { "s" })
    }

    /// Date and time, to the minute.
    pub fn date_and_time(self, unix_ms: u64) -> String {
        let text = rfc3339(unix_ms);
        let (date, time) = (&text[..10], &text[11..16]);
        match self {
            Self::En => format!("{date} at {time} UTC"),
            Self::Es => format!("{date} a las {time} UTC"),
        }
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
