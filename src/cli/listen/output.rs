//! What `recadero listen` prints for a request.

use std::fmt::Write;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, StatusCode};
use recadero_api::setup::verify::SignatureCheck;
use recadero_core::credentials::custom_signature::{Content, CustomSignature};
use recadero_core::json::compact;
use recadero_core::parsing::text::escape_invisible;
use recadero_core::process::clock::{millis, rfc3339};
use recadero_core::webhook::header_names::{
    WEBHOOK_ID, X_WEBHOOK_ATTEMPT, X_WEBHOOK_EVENT, X_WEBHOOK_EVENT_ID, X_WEBHOOK_SEQUENCE,
};
use recadero_core::webhook::sign::{Diagnosis, Verdict};
use serde::Serialize;
use serde_json::value::RawValue;

use super::batch::{self, Member};
use crate::command::{Colour, Style};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// For people.
    Text(Style),
    /// One line of JSON for each event.
    Json,
}

/// A request and what became of it.
pub struct Received<'a> {
    /// When it arrived, since the Unix epoch.
    pub at: Duration,
    pub headers: &'a HeaderMap,
    pub body: &'a [u8],
    /// `None` if signatures are not verified.
    pub diagnosis: Option<&'a Diagnosis>,
    /// Whether the request was made here, of an event in a workspace's log.
    pub is_from_log: bool,
    /// The custom signature, whose headers can name the event.
    pub signature: Option<&'a CustomSignature>,
    /// The number of known secrets.
    pub secrets: usize,
    /// The status of the response, if it depends on the request.
    pub answer: Option<StatusCode>,
    /// Why the request could not be passed on.
    pub problem: Option<&'a str>,
}

/// The line of JSON.
#[derive(Serialize)]
struct Line<'a> {
    received_at: String,
    event_id: Option<&'a str>,
    event_type: Option<&'a str>,
    sequence: Option<u64>,
    /// The id of the batch that the event came in.
    batch: Option<&'a str>,
    attempt: Option<u32>,
    signatures: Option<SignatureCheck>,
    answer: Option<u16>,
    problem: Option<&'a str>,
    body: Box<RawValue>,
}

impl Received<'_> {
    /// The text to print, with a line break at its end.
    pub fn write(&self, format: Format) -> String {
        match (format, batch::members(self.headers, self.body)) {
            (Format::Json, None) => self.json(None) + "\n",
            (Format::Json, Some(members)) => members.iter().map(|member| self.json(Some(member)) + "\n").collect(),
            (Format::Text(style), None) => self.heading(self.event_type(), style) + &printable(self.body) + "\n",
            (Format::Text(style), Some(members)) => {
                let mut text = self.heading(Some(&format!("batch of {}", members.len())), style);
                text.extend(members.iter().map(|member| describe_member(member, style)));
                text
            }
        }
    }

    /// Whether the event, or any event of a batch, has a type that is wanted.
    pub fn has_type(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        match batch::members(self.headers, self.body) {
            Some(members) => members.iter().any(|member| is_wanted(&member.event_type)),
            None => is_wanted(self.event_type().unwrap_or_default()),
        }
    }

    fn header(&self, name: HeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    fn custom_header(&self, content: Content) -> Option<&str> {
        self.header(self.signature?.header_with(content)?.clone())
    }

    fn event_id(&self) -> Option<&str> {
        self.header(X_WEBHOOK_EVENT_ID).or(self.header(WEBHOOK_ID)).or(self.custom_header(Content::Id))
    }

    fn event_type(&self) -> Option<&str> {
        self.custom_header(Content::Type).or(self.header(X_WEBHOOK_EVENT))
    }

    /// The lines about the request itself.
    fn heading(&self, event_type: Option<&str>, style: Style) -> String {
        let [id, event_type, attempt] =
            [self.event_id(), event_type, self.header(X_WEBHOOK_ATTEMPT)].map(|value| value.unwrap_or("-"));
        let (time, id) = (style.time_of_day(&rfc3339(self.at_ms())), style.paint(Colour::Bold, id));
        let mut text = format!("{time}{id}  {event_type}");
        if !self.is_from_log {
            text += &format!("  attempt {attempt}  ");
        }
        let mut mistakes = String::new();
        match self.diagnosis {
            None if self.is_from_log => {}
            None => text += "not verified",
            Some(diagnosis) => {
                let mut schemes: Vec<_> = diagnosis.verdicts().collect();
                schemes.reverse();
                let results = schemes.iter().map(|(name, verdict)| {
                    let (colour, result) = match verdict {
                        Ok(positions) => (Colour::Green, self.valid(positions)),
                        Err(_) => (Colour::Red, "WRONG".to_owned()),
                    };
                    format!("{name} {}", style.paint(colour, &result))
                });
                text += &results.collect::<Vec<_>>().join(", ");
                mistakes = describe_mistakes(&schemes);
            }
        }
        if let Some(status) = self.answer {
            text += &format!("  answered {}", status.as_u16());
        }
        if let Some(problem) = self.problem {
            text += &format!(": {problem}");
        }
        text + "\n" + &mistakes
    }

    /// With several secrets, the text names those that made the signature, by their position.
    fn valid(&self, positions: &[usize]) -> String {
        let numbers: Vec<_> = positions.iter().map(|position| (position + 1).to_string()).collect();
        match (self.secrets, &*numbers) {
            (1, _) => "ok".to_owned(),
            (_, [number]) => format!("ok (secret {number})"),
            _ => format!("ok (secrets {})", numbers.join(", ")),
        }
    }

    fn json(&self, member: Option<&Member<'_>>) -> String {
        let body = member.map_or(self.body, Member::payload);
        // A compact body has no line breaks.
        let body = match compact(body) {
            Ok(document) => document.as_str().to_owned(),
            Err(_) => serde_json::Value::from(String::from_utf8_lossy(body)).to_string(),
        };
        let line = Line {
            received_at: rfc3339(self.at_ms()),
            event_id: member.map(|member| &*member.id).or(self.event_id()),
            event_type: member.map(|member| &*member.event_type).or(self.event_type()),
            sequence: member.map_or_else(|| self.header(X_WEBHOOK_SEQUENCE)?.parse().ok(), |member| member.sequence),
            batch: member.and(self.event_id()),
            attempt: self.header(X_WEBHOOK_ATTEMPT).and_then(|attempt| attempt.parse().ok()),
            signatures: self.diagnosis.map(SignatureCheck::from),
            answer: self.answer.map(|status| status.as_u16()),
            problem: self.problem,
            body: RawValue::from_string(body).expect("the body was checked or quoted"),
        };
        escape_invisible(&serde_json::to_string(&line).expect("the line has only string keys")).into_owned()
    }

    fn at_ms(&self) -> u64 {
        millis(self.at)
    }
}

/// A line that names an event of a batch, and one with its payload.
fn describe_member(member: &Member<'_>, style: Style) -> String {
    let [id, event_type, payload] =
        [member.id.as_bytes(), member.event_type.as_bytes(), member.payload()].map(printable);
    let sequence = member.sequence.map(|number| format!("  sequence {number}")).unwrap_or_default();
    format!("  {}  {event_type}{sequence}\n  {payload}\n", style.paint(Colour::Bold, &id))
}

/// A line for each signature that does not verify, or one for all if they have the same mistake.
fn describe_mistakes(schemes: &[(&str, &Verdict)]) -> String {
    let mut lines = String::new();
    let are_equal = schemes.iter().all(|(_, verdict)| *verdict == schemes[0].1);
    let all = if schemes.len() == 2 { "both" } else { "all" };
    for (name, verdict) in if are_equal { &schemes[..1] } else { schemes } {
        if let Err(mistake) = verdict {
            let name = if are_equal { all } else { *name };
            writeln!(lines, "  {name}: {mistake}").expect("writing to a string does not fail");
        }
    }
    lines
}

/// The body as one line without terminal control sequences.
fn printable(body: &[u8]) -> String {
    escape_invisible(&String::from_utf8_lossy(body).replace(char::is_control, "\u{fffd}")).into_owned()
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderValue;
    use recadero_core::parsing::text::{all_invisible, is_invisible};
    use recadero_core::webhook::sign::Mistake;

    use super::*;

    fn write(format: Format, body: &[u8], diagnosis: Option<&Diagnosis>) -> String {
        let headers = [(WEBHOOK_ID, "e1"), (X_WEBHOOK_EVENT, "message.sent"), (X_WEBHOOK_ATTEMPT, "2")];
        let headers = headers.map(|(name, value)| (name, HeaderValue::from_static(value))).into_iter().collect();
        let (at, answer) = (Duration::from_secs(1_769_850_000), Some(StatusCode::OK));
        Received {
            at,
            headers: &headers,
            body,
            diagnosis,
            is_from_log: false,
            signature: None,
            secrets: 1,
            answer,
            problem: None,
        }
        .write(format)
    }

    #[test]
    fn printed_bodies_contain_no_terminal_control_sequences() {
        assert!(!printable(all_invisible().as_bytes()).contains(is_invisible));
        assert_eq!(printable(b"a\x1b[31m\n"), "a\u{fffd}[31m\u{fffd}");
        let json = write(Format::Json, all_invisible().as_bytes(), None);
        assert!(!json.contains(is_invisible) && !json.trim_end().contains(char::is_control), "{json}");
    }

    #[test]
    fn only_a_terminal_gets_times_and_colours() {
        let diagnosis = Diagnosis { standard: Err(Mistake::Hexadecimal), body: Ok(vec![0]), custom: None };
        let text = write(Format::Text(Style { has_times: false, has_colours: false }), b"{}", Some(&diagnosis));
        let first = "e1  message.sent  attempt 2  X-Webhook-Signature ok, webhook-signature WRONG  answered 200";
        assert_eq!(text.lines().next(), Some(first));
        assert_eq!(
            text.lines().skip(1).collect::<Vec<_>>(),
            ["  webhook-signature: the signature is in hexadecimal; it must be in base64", "{}",]
        );
        let terminal = write(Format::Text(Style { has_times: true, has_colours: true }), b"{}", Some(&diagnosis));
        assert!(terminal.contains("09:00:00") && terminal.contains("\x1b[31mWRONG\x1b[0m"), "{terminal:?}");
    }

    #[test]
    fn a_request_is_one_line_of_json() {
        for (body, expected) in [(&b"{\n \"a\": 1.0\n}"[..], r#"{"a":1.0}"#), (b"no\njson", r#""no\njson""#)] {
            let line = write(Format::Json, body, None);
            assert!(line.ends_with(&format!("\"body\":{expected}}}\n")) && line.matches('\n').count() == 1, "{line}");
        }
    }
}
