//! Webhook requests: where they may go, their headers and signatures, and the interface that sends them.

pub mod access_tokens;
mod authorization;
pub mod batch;
pub mod challenge;
pub mod chat_body;
pub mod client_certificate;
pub mod guard;
pub mod headers;
mod log_row;
pub mod notice_post;
mod owner_view;
mod prepared_endpoints;
pub mod probe;
pub mod reconstructed_headers;
pub mod sign;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::HeaderMap;
use url::Url;

use self::access_tokens::AccessTokens;
use self::client_certificate::CertificateProblem;
pub use self::log_row::attempt_row;
use self::owner_view::for_owner;
pub use self::prepared_endpoints::PreparedEndpoints;
use crate::attempts::attempt::{FinishedAttempt, Postponed};
use crate::attempts::egress::witnesses::Witness;
use crate::attempts::egress::{Reach, Stage};
use crate::credentials::client_certificate::ClientCertificate;
pub use crate::credentials::{custom_headers, header_names};
use crate::ids::WorkspaceId;
use crate::settings::success::SuccessRule;

/// An attempt starts at most this long after its lease was requested. A lease lasts ten seconds longer than an attempt
/// may take, so the attempt has ended well before another process can claim the lane.
pub const BEGIN_WITHIN: Duration = Duration::from_secs(4);

/// How long an idle connection is kept for the next event at most. Many load balancers and firewalls give a connection up
/// after 60 s, some without saying so.
pub const IDLE_MAX: Duration = Duration::from_secs(50);

/// One webhook request. Cheap to create: the URL is parsed once per endpoint, and the body is shared.
#[derive(Clone, Debug)]
pub struct Request {
    /// The workspace of the event, which limits its share of resources.
    pub workspace: WorkspaceId,
    /// The latest time at which the attempt may begin ([`Clock::monotonic`](crate::process::clock::Clock::monotonic)). Until
    /// then it may wait for resources of this process.
    pub begin_by: Duration,
    /// The endpoint's URL. Its path and query may contain the customer's secrets.
    pub url: Arc<Url>,
    /// The event as JSON.
    pub body: Bytes,
    /// All headers of the request (see [`headers::build`]).
    pub headers: HeaderMap,
    /// Where to get an access token, if the receiver requires one.
    pub tokens: Option<Arc<AccessTokens>>,
    /// The statuses that count as delivered. After any other, the sender may prefer another address of the host.
    pub success: SuccessRule,
}

/// Sends webhook requests. The simulation replaces this trait with its own receivers.
#[async_trait]
pub trait Sender: Send + Sync {
    /// Sends the request and waits for the status line. The time limit starts once the process has the resources that
    /// the attempt needs.
    ///
    /// # Errors
    ///
    /// If the process still lacked a resource at `begin_by`, or as soon as the egress proxy or the name servers turn out to
    /// be down. The receiver has then not seen the request, except over a connection that ended before a response.
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed>;

    /// A sender that presents this certificate to servers that ask for one. It shares no connection with any other.
    ///
    /// # Errors
    ///
    /// If the certificate was not checked.
    fn with_certificate(
        self: Arc<Self>,
        certificate: &ClientCertificate,
    ) -> Result<Arc<dyn Sender>, CertificateProblem>;

    /// A sender whose attempts have this time limit. It shares no connection with any other, because the limit also
    /// applies to handshakes and pings. `None` if this sender has only its own limit.
    fn with_timeout(&self, _timeout: Duration) -> Option<Arc<dyn Sender>> {
        None
    }

    /// Like [`Self::send`], for a caller that makes probes: a 407 of the egress proxy is returned as a failure.
    async fn send_unjudged(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        self.send(request).await
    }

    /// Takes the way to a host up to a stage, without a request and without this process's caches for that stage. Also
    /// returns the fault in words. `None` if the host shows nothing about the stage.
    async fn probe(&self, _witness: &Witness, _stage: Stage) -> Option<(Reach, String)> {
        None
    }
}

/// The status of a response with the code of its error, such as `invalid_client`. Any other text is left out, because it
/// could come from an internal server.
pub fn status_with_code(status: u16, code: &str) -> String {
    let is_code = (1..=64).contains(&code.len()) && code.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    if is_code { format!("HTTP {status}, {code}") } else { format!("HTTP {status}") }
}
