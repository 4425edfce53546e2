//! `recadero listen`: a receiver for development that verifies signatures, prints events and passes them on.
//! With `--workspace`, it takes the events from the service instead.

mod batch;
mod follow;
mod forward;
mod output;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::ids::{EventType, WorkspaceId};
use recadero_core::process::clock::Clock;
use recadero_core::settings::subscription;
use recadero_core::webhook::challenge;
use recadero_core::webhook::sign::{self, Diagnosis, Secret, TOLERANCE, diagnose};
use tokio::net::TcpListener;
use url::Url;

use self::forward::Forwarder;
use self::output::{Format, Received};
use super::client::{Client, api_url};
use crate::command::{Style, UsageError, stop_on_signals};
use crate::config::parse_signature;
use crate::input::flags::{self, ApiToken, Trimmed};
use crate::printing::until_closed;

/// The maximum size of a body: the largest value of `RECADERO_MAX_EVENT_BYTES`, in the envelope of a batch.
const BODY_BYTES_MAX: usize = (16 << 20) + 4096;

const EXAMPLES: &str = "\
Examples:
  recadero listen --secret whsec_…                    Verify signatures and print events
  recadero listen --secret whsec_… --forward http://127.0.0.1:8000/webhooks
                                                      Pass verified events on to your own receiver
  recadero listen --workspace acme --forward http://localhost:8000/webhooks
                                                      Get a workspace's events without an open port
  recadero listen --json | jq .body                   Print events for another program
  recadero listen --status 500                        Fail every attempt, to watch the retries
  recadero listen --delay 6s                          Answer too late, to watch the timeouts";

/// Receive webhooks, verify their signatures and print them
///
/// If a signature is invalid, the output says which mistake explains it. Answers 200 at once unless an option says
/// otherwise, and confirms the URL if the service asks for it. Ctrl-C stops it.
///
/// It goes by webhook-signature, or by X-Webhook-Signature if that header is absent. A batch is verified and forwarded
/// whole, and each of its events is printed.
///
/// With --workspace, it opens no port. It follows the workspace's events through the API, and posts each to --forward like a
/// delivery, signed with --secret or with a secret that it prints.
#[derive(clap::Args, Clone, Debug)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    /// Address to listen on
    #[arg(long, default_value = "127.0.0.1:3000", value_parser = flags::address)]
    addr: SocketAddr,
    /// Print one line of JSON for each request, or for each event of a batch
    ///
    /// An event's line has `event_id`, `event_type`, `sequence` and `body`. `batch` is the request's webhook-id, or
    /// null for a single event.
    #[arg(long)]
    json: bool,
    /// Print and forward only events of this type, or of a wildcard such as order.*; repeat it, or use commas
    ///
    /// A batch passes if it contains such an event. Other requests are answered with 200.
    #[arg(long = "type", value_name = "TYPE", value_delimiter = ',', value_parser = Trimmed(event_type))]
    types: Vec<String>,
    /// Secret of the endpoint (whsec_…); without one, signatures are not verified
    ///
    /// Repeat the option during a secret rotation, with the newest secret first: a signature by any of the secrets is
    /// accepted. A text that does not begin with whsec_ verifies only X-Webhook-Signature, unless it was imported as it is.
    #[arg(long = "secret", value_name = "SECRET", env = "RECADERO_SECRET", hide_env_values = true)]
    #[arg(help_heading = SIGNATURES)]
    secrets: Vec<String>,
    /// Custom signature to verify as well: github, stripe, shopify, svix, or its description
    ///
    /// It decides whether a request verifies, unless webhook-signature shows that an old request is being replayed. You
    /// need it if the secret has anything other than base64 after whsec_.
    #[arg(long, value_name = "SIGNATURE", env = "RECADERO_SIGNATURE", help_heading = SIGNATURES)]
    signature: Option<String>,
    /// Answer 401 to requests that do not verify
    #[arg(long, requires = "secrets", help_heading = SIGNATURES)]
    reject_invalid: bool,
    /// URL of another receiver, which gets each verified request and whose answer is returned
    ///
    /// Requests that do not verify are answered with 401. Without --secret, all requests are passed on.
    ///
    /// A receiver on this machine needs no scheme: localhost:8000/webhooks.
    #[arg(long, value_name = "URL", conflicts_with = "status")]
    #[arg(value_parser = flags::Unrepeated(flags::receiver_url), help_heading = ANSWERS)]
    forward: Option<Url>,
    /// Accept any TLS certificate of --forward, such as a self-signed one; that of the API is still verified
    #[arg(long, requires = "forward", help_heading = ANSWERS)]
    skip_verify: bool,
    /// Response status
    #[arg(long, default_value_t = 200, help_heading = ANSWERS)]
    #[arg(value_parser = Trimmed(clap::value_parser!(u16).range(200..=599)))]
    status: u16,
    /// Time to wait before the response, such as 6s
    #[arg(long, value_name = "DURATION", default_value = "0s", value_parser = delay, help_heading = ANSWERS)]
    delay: Duration,
    /// Workspace whose events to follow from now on, instead of listening on a port; the service must have an archive
    ///
    /// The workspace must keep payloads. If the archive keeps only routed events, the command warns. Requests have no
    /// sequence number, and the subscriptions and settings of endpoints do not apply.
    ///
    /// Events come in order, one at a time. An event that gets an answer is not repeated, whatever the status. While
    /// the receiver refuses connections or closes them at once, events wait. If it takes an event and closes the
    /// connection without an answer, the event is repeated five times, and then printed with the error.
    ///
    /// After the computer has slept or the API was unavailable, the command continues with the next event. It warns
    /// about events that the archive lacks, and exits when its token stops being valid.
    #[arg(long, value_name = "ID", value_parser = Trimmed(flags::workspace), help_heading = FOLLOWING)]
    #[arg(conflicts_with_all = ["addr", "status", "delay", "reject_invalid"])]
    workspace: Option<WorkspaceId>,
    /// URL of the API
    // It is parsed later: without --workspace, its variable must not matter.
    #[arg(long, visible_alias = "api", value_name = "URL", env = "RECADERO_API_URL")]
    #[arg(default_value = "http://127.0.0.1:8080", hide_env_values = true, help_heading = FOLLOWING)]
    api_url: String,
    /// Token with the scopes endpoints:read and payloads:read
    #[arg(long, visible_alias = "token", value_name = "TOKEN", env = "RECADERO_API_TOKEN")]
    #[arg(hide_env_values = true, help_heading = FOLLOWING)]
    api_token: Option<String>,
}

const FOLLOWING: &str = "Events of a workspace";
const SIGNATURES: &str = "Signatures";
const ANSWERS: &str = "Answers";

fn delay(text: &str) -> Result<Duration, &'static str> {
    humantime::parse_duration(text).map_err(|_| "expected a duration such as 250ms or 6s")
}

fn event_type(text: &str) -> Result<String, &'static str> {
    if text == subscription::ALL_EVENTS
        || EventType::parse(text).or_else(|| subscription::parse_wildcard(text)).is_some()
    {
        return Ok(text.to_owned());
    }
    Err("expected an event type such as order.paid, or a wildcard such as order.*")
}

struct Listener {
    /// Empty for all types.
    types: Vec<String>,
    /// Newest first.
    secrets: Vec<Secret>,
    signature: Option<Arc<CustomSignature>>,
    reject_invalid: bool,
    forwarder: Option<Forwarder>,
    status: StatusCode,
    delay: Duration,
    format: Format,
    clock: Clock,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let is_set = |secret: &&String| !secret.trim().is_empty();
    let signature = options.signature.as_deref().map(str::trim);
    let signature = signature.filter(|text| !text.is_empty()).map(parse_signature);
    let signature = signature
        .transpose()
        .map_err(|problem| UsageError { option: "signature", problem: format!("{problem} (RECADERO_SIGNATURE)") })?;
    // Another sender's secret can have any text after `whsec_`.
    let foreign = |text: &str| signature.is_some().then(|| Secret::from_text(text));
    let parse = |text: &String| secret(text).or_else(|error| foreign(text).ok_or(error));
    let secrets: Vec<_> = options.secrets.iter().filter(is_set).map(parse).collect::<Result<_, _>>()?;
    let mode = if secrets.is_empty() {
        "without --secret, signatures are not verified"
    } else if signature.is_some() || secrets.iter().all(|secret| secret.expose().starts_with(sign::PREFIX)) {
        "verifying signatures"
    } else {
        "a secret that does not begin with `whsec_` verifies only X-Webhook-Signature, unless it was imported as it is"
    };
    let listener = Listener {
        types: options.types,
        secrets,
        signature,
        reject_invalid: options.reject_invalid || options.forward.is_some(),
        forwarder: options.forward.map(|url| Forwarder::new(url, options.skip_verify)).transpose()?,
        status: StatusCode::from_u16(options.status).context("--status")?,
        delay: options.delay,
        format: if options.json { Format::Json } else { Format::Text(Style::of_stdout()) },
        clock: Clock::system(),
    };
    if let Some(workspace) = options.workspace {
        let token = ApiToken::required(options.api_token.as_deref())?;
        let url = api_url(&options.api_url)?;
        return super::block_on(follow::run(Client::new(url, token)?, workspace, listener));
    }
    super::block_on(async {
        // The first process of a container ignores the signals for which it has no handler.
        let stop = stop_on_signals()?;
        let socket = TcpListener::bind(options.addr).await.with_context(|| format!("--addr {}", options.addr))?;
        eprintln!("listening on http://{} ({mode}); press Ctrl-C to stop", socket.local_addr()?);
        let layer = DefaultBodyLimit::max(BODY_BYTES_MAX);
        let app = Router::new().fallback(receive).layer(layer).with_state(Arc::new(listener));
        axum::serve(socket, app)
            .with_graceful_shutdown(async move {
                tokio::select! {
                    biased;
                    () = stop.cancelled() => {}
                    () = until_closed() => {}
                }
            })
            .await?;
        Ok(())
    })
}

/// Parses a secret. The error does not repeat it: it may be right except for a character.
fn secret(text: &str) -> Result<Secret, UsageError> {
    // A secret of Recadero has nothing that trimming removes or refuses. Any other one may have.
    let text = if text.contains(sign::PREFIX) { flags::trimmed(text) } else { Ok(text) };
    let text =
        text.map_err(|problem| UsageError { option: "secret", problem: format!("{problem} (RECADERO_SECRET)") })?;
    Secret::parse(text).map_err(|problem| UsageError {
        option: "secret",
        problem: format!(
            "{problem}; copy it (RECADERO_SECRET) from where you created the endpoint or rotated its secret"
        ),
    })
}

async fn receive(
    State(listener): State<Arc<Listener>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let now = listener.clock.unix();
    let diagnosis = listener.diagnose(&uri, &headers, &body, now);
    let is_refused = listener.reject_invalid && diagnosis.as_ref().is_some_and(|diagnosis| !diagnosis.is_genuine());
    let received = Received {
        at: now,
        headers: &headers,
        body: &body,
        diagnosis: diagnosis.as_ref(),
        is_from_log: false,
        signature: listener.signature.as_deref(),
        secrets: listener.secrets.len(),
        answer: None,
        problem: None,
    };
    if !is_refused && !received.has_type(|event_type| listener.wants(event_type)) {
        return challenge::answer(&body).into_response();
    }
    let (response, problem) = match &listener.forwarder {
        _ if is_refused => (StatusCode::UNAUTHORIZED.into_response(), None),
        None => ((listener.status, challenge::answer(&body)).into_response(), None),
        Some(forwarder) => match forwarder.send(method, &headers, body.clone()).await {
            Ok(response) => (response, None),
            Err(problem) => (StatusCode::BAD_GATEWAY.into_response(), Some(problem)),
        },
    };
    // The usual answer is not worth a mention.
    let answer = (is_refused || listener.forwarder.is_some()).then_some(response.status());
    let received = Received { answer, problem: problem.as_deref(), ..received };
    print!("{}", received.write(listener.format));
    tokio::time::sleep(listener.delay).await;
    response
}

impl Listener {
    fn wants(&self, event_type: &str) -> bool {
        self.types.is_empty() || self.types.iter().any(|wanted| subscription::includes(wanted, event_type))
    }

    /// `None` if there are no secrets.
    fn diagnose(&self, uri: &Uri, headers: &HeaderMap, body: &[u8], now: Duration) -> Option<Diagnosis> {
        let context = sign::Context {
            signing: &self.secrets,
            expired: &[],
            others: &[],
            sent_body: None,
            now,
            tolerance: TOLERANCE,
        };
        // Behind a tunnel, the sender has used another URL.
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let host = header("x-forwarded-host").or(header("host")).unwrap_or_default();
        let url = format!("{}://{host}{uri}", header("x-forwarded-proto").unwrap_or("http"));
        let signature = self.signature.as_deref().map(|signature| signature.for_url(&url));
        (!self.secrets.is_empty()).then(|| diagnose(signature.as_deref(), headers, body, &context))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_is_not_a_secret_is_refused_without_repeating_it() {
        assert!(secret("whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD").is_ok());
        for text in ["whsec_", "whsec_not base64", &"x".repeat(sign::SECRET_TEXT_MAX + 1)] {
            let problem = secret(text).expect_err(text).to_string();
            assert!(problem.starts_with("--secret: ") && !problem.replace("`whsec_`", "").contains(text), "{problem}");
        }
    }
}
