//! A sender that postpones a failed attempt if the failure is an outage of our own network. The rules are in
//! [`attempts::egress`](recadero_core::attempts::egress).
//!
//! A failure waits for its verdict, so that even the first one of an outage is not counted. Only lanes that have
//! failed are held back: whoever can be reached is served.
//!
//! An outage also affects other requests:
//!
//! - Requests for OAuth tokens and the tries of automatic recovery are postponed too.
//! - A request that gets no response on an open connection can still be counted. If the proxy went down and ended its
//!   tunnel, it is postponed, and the receiver may get the event twice.
//! - Notices to URLs are retried after 5 s. That wait does not count towards the day after which they are given up.
//! - Test events and challenges get 503 `overloaded`. A new endpoint that needs a challenge is created unverified.
//!
//! A URL that the options forbid fails with `blocked`, and is never postponed. In DNS logs, probes appear as queries
//! for an unassigned record type or a random subdomain, which no cache can answer.

mod judge;
pub(crate) mod postponed;
mod round;
mod stored_witnesses;
pub(crate) mod watch;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Postponed};
use recadero_core::attempts::egress::witnesses::{Origin, Witness};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};

pub(crate) use self::judge::Judge;

/// The sender of a process, with what decides whose its failures are. All roles share it.
#[derive(Clone)]
pub struct Egress {
    /// Sends all requests to customers' URLs.
    pub sender: Arc<dyn Sender>,
    /// `None` if the policy has no probes.
    pub(crate) judge: Option<Arc<Judge>>,
}

impl Egress {
    /// Gives a sender a judge, unless the policy has no probes.
    pub fn new(sender: Arc<dyn Sender>, store: Arc<dyn Store>, clock: Clock, policy: &Policy) -> Self {
        if !policy.egress_controls {
            return Self { sender, judge: None };
        }
        let judge = Judge::new(sender.clone(), store, clock);
        Self { sender: Arc::new(JudgedSender { inner: sender, judge: judge.clone() }), judge: Some(judge) }
    }
}

struct JudgedSender {
    inner: Arc<dyn Sender>,
    judge: Arc<Judge>,
}

#[async_trait]
impl Sender for JudgedSender {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let workspace = request.workspace.clone();
        let url = request.url.clone();
        let tokens = request.tokens.clone();
        let clock = &self.judge.clock;
        let began_at = clock.monotonic();
        let sent = self.inner.send_unjudged(request).await;
        let mut attempted = sent.inspect_err(|postponed| self.judge.record_postponed(*postponed))?;
        let reach = attempted.transport.reach;
        let Some(fault) = reach.fault else {
            if attempted.status().is_some() {
                self.judge.traffic().record_answer(workspace, url, began_at);
            }
            return Ok(attempted);
        };
        let origin = match (&attempted.result, tokens) {
            (AttemptResult::Failed { reason: FailureReason::Auth, .. }, Some(tokens)) => Origin::of(&tokens.url),
            _ => Origin::of(&url),
        };
        let host = Witness { workspace, origin, network: reach.network, worked_ms: None, wants_certificate: false };
        let ended_at = clock.monotonic();
        // Boxed, to keep the future small for attempts that succeed.
        if Box::pin(self.judge.is_ours(&host, fault, attempted.detail(), began_at)).await {
            return Err(Postponed(fault.stage.shortage()));
        }
        attempted.transport.probe_time += clock.monotonic().saturating_sub(ended_at);
        Ok(attempted)
    }

    fn with_certificate(
        self: Arc<Self>,
        certificate: &ClientCertificate,
    ) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(Arc::new(Self { inner: self.inner.clone().with_certificate(certificate)?, judge: self.judge.clone() }))
    }

    fn with_timeout(&self, timeout: Duration) -> Option<Arc<dyn Sender>> {
        Some(Arc::new(Self { inner: self.inner.with_timeout(timeout)?, judge: self.judge.clone() }))
    }
}
