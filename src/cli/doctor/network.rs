//! Checks of e-mail, name resolution and deliveries.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, Postponed, Shortage};
use recadero_core::ids::WorkspaceId;
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::process::clock::Clock;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::{BEGIN_WITHIN, Request, Sender};
use recadero_sender::dns::system::SystemLookup;
use recadero_sender::resolve::Lookup;
use recadero_sender::{HttpOptions, HttpSender};
use url::{Host, Url};

use crate::config::{Mail, Settings};

/// The name to look up if no URL is given. IANA reserves it, so it always exists.
const KNOWN_HOST: &str = "example.com";

/// How long a lookup may take. An attempt has less time for all of its steps.
const LOOKUP_TIME_MAX: Duration = Duration::from_secs(5);

/// Connects to the SMTP server, signs in, and offers an envelope without a message.
pub async fn check_smtp(settings: &Settings) -> Finding {
    let Some(Mail { relay, from }) = &settings.mail else {
        let text = "no server is configured: notices only go to the log, the console and RabbitMQ";
        return Finding::new(Severity::Skipped, "smtp", text);
    };
    let address = relay.address();
    match relay.check_envelope(from.address()).await {
        Ok(None) => Finding::new(Severity::Ok, "smtp", format!("connected to {address}")),
        Ok(Some(refusal)) => {
            let text = format!(
                "{address} refuses an e-mail from RECADERO_MAIL_FROM to itself: {refusal}; check the server's rules, or set \
                 the name for EHLO as the path of RECADERO_SMTP_URL"
            );
            Finding::new(Severity::Warning, "smtp", text)
        }
        Err(error) => {
            let text = format!(
                "{address}: {error}; check the host, the port, tls= and the password in RECADERO_SMTP_URL or \
                 RECADERO_SMTP_PASSWORD, and RECADERO_MAIL_FROM"
            );
            Finding::new(Severity::Problem, "smtp", text)
        }
    }
}

/// Looks up a name as for a delivery.
pub async fn check_dns(settings: &Settings, egress: Option<&Url>) -> Finding {
    let host = match egress.and_then(Url::host) {
        Some(Host::Domain(name)) => name,
        Some(_) | None => KNOWN_HOST,
    };
    let lookup = SystemLookup::new(settings.egress.name_servers.clone());
    let result = tokio::time::timeout(LOOKUP_TIME_MAX, lookup.lookup(host)).await;
    let result =
        result.unwrap_or_else(|_| Err(io::Error::new(io::ErrorKind::TimedOut, "no name server answered in time")));
    match result {
        Ok(addresses) if !addresses.is_empty() => Finding::new(Severity::Ok, "dns", format!("{host} has an address")),
        // Networks without access to the internet have name servers that know only their own names.
        Ok(_) if host == KNOWN_HOST => Finding::new(Severity::Ok, "dns", "the name servers answer"),
        Err(error) if error.kind() == io::ErrorKind::NotFound && host == KNOWN_HOST => {
            Finding::new(Severity::Ok, "dns", "the name servers answer")
        }
        Ok(_) => Finding::new(Severity::Problem, "dns", format!("{host} has no address; correct the URL")),
        Err(error) => {
            let advice = "check RECADERO_NAME_SERVERS, or /etc/resolv.conf, and that port 53 is allowed";
            Finding::new(Severity::Problem, "dns", format!("{host}: {error}; {advice}"))
        }
    }
}

/// Sends a request as for a delivery: through the guard, the proxy and the same HTTP client.
pub async fn check_egress(settings: &Settings, url: Option<&Url>, clock: &Clock) -> Finding {
    let finding = |severity, text: String| Finding::new(severity, "egress", text);
    let Some(url) = url else {
        return finding(Severity::Skipped, "name a URL with --egress to try a delivery".to_owned());
    };
    let egress = &settings.egress;
    let options = HttpOptions {
        renewal_of_roots: Default::default(),
        timeout: settings.policy.timeout,
        extra_roots: egress.extra_roots.clone(),
        egress_proxy: egress.proxy.clone(),
    };
    let lookup = Arc::new(SystemLookup::new(egress.name_servers.clone()));
    let sender = match HttpSender::new(&options, Arc::new(egress.guard.clone()), lookup, clock.clone()) {
        Ok(sender) => sender,
        Err(error) => return finding(Severity::Problem, format!("{error}; check RECADERO_CA_FILE")),
    };
    let request = Request {
        success: SuccessRule::Exactly200,
        workspace: WorkspaceId::trusted("recadero-doctor"),
        begin_by: clock.monotonic() + BEGIN_WITHIN,
        url: Arc::new(url.clone()),
        body: Bytes::from_static(b"{}"),
        headers: HeaderMap::new(),
        tokens: None,
    };
    // The path and the query may contain secrets.
    let shown = url.origin().ascii_serialization();
    match sender.send(request).await {
        Err(Postponed(shortage)) => finding(Severity::Problem, describe(shortage).to_owned()),
        Ok(attempt) => match &attempt.result {
            AttemptResult::Response { status, .. } => finding(
                Severity::Ok,
                format!("{shown} responded with HTTP {status} after {} ms", attempt.duration.as_millis()),
            ),
            AttemptResult::Failed { reason, .. } => {
                finding(Severity::Problem, format!("{shown}: {}; {}", attempt.detail(), advice(*reason)))
            }
        },
    }
}

/// Why a delivery would be postponed, and what to do.
fn describe(shortage: Shortage) -> &'static str {
    match shortage {
        Shortage::Proxy => {
            "the proxy cannot be reached or answers 407; check the address and the password in RECADERO_EGRESS_PROXY"
        }
        Shortage::NameServers => {
            "no name server answers; check RECADERO_NAME_SERVERS, or /etc/resolv.conf, and that port 53 is allowed"
        }
        Shortage::Connect => advice(FailureReason::Connect),
        Shortage::Tls => advice(FailureReason::Tls),
        Shortage::Lookups | Shortage::Descriptors | Shortage::Ports | Shortage::Memory => {
            "no free file descriptors or ports for a connection; raise the limits"
        }
    }
}

/// What to do if a delivery fails for this reason.
fn advice(reason: FailureReason) -> &'static str {
    match reason {
        FailureReason::Timeout | FailureReason::Connect => {
            "allow outgoing connections (firewall, NetworkPolicy), or set RECADERO_EGRESS_PROXY"
        }
        FailureReason::Dns => "check the name and the name servers",
        FailureReason::Tls => "if the receiver has a private CA, add it to RECADERO_CA_FILE",
        FailureReason::Blocked => "see RECADERO_ALLOW_NETS, RECADERO_ALLOW_HTTP and RECADERO_ALLOW_PORTS",
        FailureReason::Protocol | FailureReason::Status | FailureReason::Auth => {
            "check that the URL is that of an HTTP server"
        }
    }
}
