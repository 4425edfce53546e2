//! An event's body, and the request and the response of an attempt.

use recadero_api::Service;
use recadero_api::history::events::{has_changed_since, url_of, visible_headers};
use recadero_core::parsing::text::is_invisible;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, AttemptRow, Endpoint};
use recadero_core::webhook::reconstructed_headers;
use recadero_texts::Explanation;

use super::batch::BatchDetails;
use crate::events::attempt_summary::AttemptSummary;
use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::body;
use crate::widgets::json_colours::Coloured;
use crate::widgets::shell::quote;
use crate::widgets::timestamp::duration_ms;

/// The longest body that is part of the command. A longer one is read from the downloaded file.
const CURL_BODY_BYTES_MAX: usize = 8 << 10;

/// The event's body as it is sent.
pub struct Body {
    pub text: Coloured,
    pub is_truncated: bool,
    pub is_raw: bool,
    /// The size of the whole body.
    pub bytes: usize,
}

/// An attempt with its request and response.
pub struct AttemptDetails {
    pub summary: AttemptSummary,
    /// Whether the page shows it at once. Only this one has the command, which contains the body.
    pub is_open: bool,
    /// The URL at the time of the attempt.
    pub url: String,
    /// Why it failed. The response then comes before the request.
    pub explanation: Option<Explanation>,
    /// What went wrong, in detail.
    pub error: String,
    /// The request's headers, one per line. Empty if the event was skipped.
    pub headers: String,
    /// Whether the webhook has been changed since, so that its own headers are left out.
    pub has_other_settings: bool,
    /// The command that repeats the request, and whether it needs the downloaded body.
    pub curl: Option<(String, bool)>,
    pub status: Option<u16>,
    /// `None` if the response had no body.
    pub response: Option<Coloured>,
    /// The response's headers, one per line. Ordinary deliveries have none.
    pub response_headers: String,
    /// Whether the user may not read the response.
    pub is_response_hidden: bool,
    /// How long each phase of the attempt took.
    pub phases: Vec<(Text, String)>,
    pub was_sent: bool,
    /// Whether the body may have been a chat message, which is not stored.
    pub was_message: bool,
    /// Whether the log only has a summary, without headers and response.
    pub is_summary: bool,
    pub batch: Option<BatchDetails>,
    /// Whether the request had further events. Its body is then unknown.
    pub shares_request: bool,
}

impl Body {
    pub fn of(event: &QueuedEvent, is_raw: bool) -> Self {
        let text = String::from_utf8_lossy(&event.body);
        let shown = if is_raw { body::format_text(&text) } else { body::format_json(&text) };
        Self { text: Coloured::json(&shown.text), is_truncated: shown.is_truncated, is_raw, bytes: event.body.len() }
    }
}

impl AttemptDetails {
    /// `endpoint_path` is the path of the endpoint's page, and `event` the event if its body is still stored.
    pub fn new(
        service: &Service,
        page: &Page,
        endpoint_path: &str,
        endpoint: &Endpoint,
        event: Option<&QueuedEvent>,
        attempt: Attempt,
        is_open: bool,
    ) -> Self {
        let texts = page.texts;
        let url = url_of(&attempt, &endpoint.config).unwrap_or(texts.event.unknown_url).to_owned();
        let has_other_settings = has_changed_since(&attempt, &endpoint.config);
        let is_summary = attempt.row.is_summary();
        let was_sent = !attempt.row.outcome.is_skip() && !is_summary;
        let workspace = page.workspace.as_ref().map(|workspace| &workspace.id);
        let headers = visible_headers(
            page.may_write(),
            &service.policy,
            workspace,
            &endpoint.id,
            &attempt,
            event,
            &endpoint.config,
        );
        let headers =
            headers.iter().map(|(name, value)| format!("{name}: {}", String::from_utf8_lossy(value.as_bytes())));
        let headers: Vec<_> = headers.collect();
        let was_message = was_sent && endpoint.config.may_have_sent_message(&attempt.row);
        let sent_body = event
            .filter(|_| was_sent && is_open && !was_message)
            .and_then(|it| reconstructed_headers::body(&attempt, it));
        let batch = BatchDetails::of(texts, endpoint_path, &attempt);
        let (summary, row) =
            (AttemptSummary::new(service, texts, endpoint, endpoint_path, attempt.clone()), attempt.row);
        let shown = endpoint.config.shown_response(&row, page.may_read_payloads());
        Self {
            summary,
            is_open,
            explanation: Explanation::of_failure(page.context.locale, &row, Some(&endpoint.config), &service.policy),
            error: body::format_text(&(texts.remarks)(&row.remarks, &row.detail)).text,
            curl: sent_body.map(|body| curl(&url, &headers, &body)),
            batch,
            shares_request: row.shares_request(),
            url,
            headers: if was_sent { headers.join("\n") } else { String::new() },
            status: row.status,
            response: response(&shown.body, is_open),
            phases: phases(texts, &row),
            response_headers: shown.headers,
            is_response_hidden: shown.is_hidden,
            has_other_settings,
            was_sent,
            was_message,
            is_summary,
        }
    }

    /// Whether the response's headers say where the receiver has moved.
    pub fn is_redirect(&self) -> bool {
        matches!(self.status, Some(300..=399))
    }
}

/// The body of a response with its own line breaks. Only that of the open attempt has colours, which keeps the page small.
fn response(excerpt: &str, is_open: bool) -> Option<Coloured> {
    let text = body::format_text(excerpt).text;
    let is_json = text.strip_prefix(['{', '[']).is_some_and(|rest| rest.trim_start().starts_with(['"', '{']));
    (!text.is_empty()).then(|| if is_json && is_open { Coloured::json(&text) } else { Coloured::plain(&text) })
}

/// The phases of an attempt that opened a connection, with their durations.
fn phases(texts: &Texts, row: &AttemptRow) -> Vec<(Text, String)> {
    let (texts, times) = (&texts.event, row.connect_times);
    if times.is_empty() {
        return Vec::new();
    }
    let response_ms = row.status.map(|_| row.duration_ms.saturating_sub(times.total_ms()));
    let phases = [("DNS", times.dns_ms), ("TCP", times.tcp_ms), ("TLS", times.tls_ms), (texts.response, response_ms)];
    phases.into_iter().filter_map(|(name, ms)| Some((name, duration_ms(ms?)))).collect()
}

/// The request as a command for a POSIX shell, and whether it reads the body from the file `event.json`.
fn curl(url: &str, headers: &[String], body: &[u8]) -> (String, bool) {
    let text = std::str::from_utf8(body).ok().filter(|text| text.len() <= CURL_BODY_BYTES_MAX);
    // The page shows invisible characters as escape sequences, which would change the body and its signature.
    let text = text.filter(|text| !text.chars().any(is_invisible));
    // curl would read brackets and braces in the URL as a list of URLs.
    let mut command = format!("curl --globoff {}", quote(url));
    for header in headers.iter().filter(|header| !header.starts_with("content-length:")) {
        command += &format!(" \\\n  -H {}", quote(header));
    }
    let data = text.map_or_else(|| "@event.json".to_owned(), quote);
    let option = if text.is_some() { "--data-raw" } else { "--data-binary" };
    (format!("{command} \\\n  {option} {data}"), text.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_quotes_what_others_wrote() {
        let headers = ["content-type: application/json".to_owned()];
        let (command, needs_file) = curl("https://r.example/?a='$(id)", &headers, br#"{"a":"it's `x`"}"#);
        let lines = [
            r"curl --globoff 'https://r.example/?a='\''$(id)' \",
            r"  -H 'content-type: application/json' \",
            r#"  --data-raw '{"a":"it'\''s `x`"}'"#,
        ];
        assert_eq!((command, needs_file), (lines.join("\n"), false));
    }

    #[test]
    fn a_body_that_cannot_be_copied_is_read_from_the_file() {
        let long = "x".repeat(CURL_BODY_BYTES_MAX + 1);
        for body in [long.as_str(), "\u{202e}"] {
            let (command, needs_file) = curl("https://r.example/", &[], body.as_bytes());
            assert!(needs_file && command.ends_with("--data-binary @event.json"), "{command}");
        }
    }
}
