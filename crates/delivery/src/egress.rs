//! A sender that postpones a failed attempt if the failure is an outage of our own network. The rules are in
//! [`attempts::egress`](recadero_core::attempts::egress).
//!
//! A failure waits for its verdict, so that even the first one of an outage is not counted. Attempts are never held back:
//! whoever can be reached is served.

mod judge;
mod stored_witnesses;
pub(crate) mod watch;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{FinishedAttempt, Postponed};
use recadero_core::attempts::egress::witnesses::{Origin, Witness};
use recadero_core::clock::{Clock, millis};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};

pub(crate) use self::judge::Judge;

/// A sender for requests other than deliveries, such as test events and notices. A deliverer makes its own.
pub fn judged(sender: Arc<dyn Sender>, store: Arc<dyn Store>, clock: Clock, policy: &Policy) -> Arc<dyn Sender> {
    sender_of(Judge::new(sender, store, clock), policy)
}

pub(crate) fn sender_of(judge: Arc<Judge>, policy: &Policy) -> Arc<dyn Sender> {
    let inner = judge.sender.clone();
    if policy.egress_controls { Arc::new(JudgedSender { inner, judge, has_certificate: false }) } else { inner }
}

#[derive(Clone)]
struct JudgedSender {
    inner: Arc<dyn Sender>,
    judge: Arc<Judge>,
    has_certificate: bool,
}

#[async_trait]
impl Sender for JudgedSender {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let workspace = request.workspace.clone();
        let url = request.url.clone();
        let began_at = self.judge.clock.monotonic();
        let sent = self.inner.send_unjudged(request).await;
        let attempted = sent.inspect_err(|postponed| self.judge.record_postponed(*postponed))?;
        let reach = attempted.transport.reach;
        if reach.fault.is_some() {
            // Boxed, to keep the future small for attempts that succeed.
            Box::pin(self.judge.check_failure(&workspace, &Origin::of(&url), &attempted, began_at)).await?;
        } else if reach.network.is_some() && attempted.status().is_some() {
            self.judge.record_answer(Witness {
                workspace,
                origin: Origin::of(&url),
                network: reach.network,
                worked_ms: Some(millis(self.judge.clock.unix())),
                wants_certificate: self.has_certificate,
            });
        }
        Ok(attempted)
    }

    fn with_certificate(
        self: Arc<Self>,
        certificate: &ClientCertificate,
    ) -> Result<Arc<dyn Sender>, CertificateProblem> {
        let inner = self.inner.clone().with_certificate(certificate)?;
        Ok(Arc::new(Self { inner, judge: self.judge.clone(), has_certificate: true }))
    }

    fn with_timeout(&self, timeout: Duration) -> Option<Arc<dyn Sender>> {
        Some(Arc::new(Self { inner: self.inner.with_timeout(timeout)?, ..self.clone() }))
    }
}
