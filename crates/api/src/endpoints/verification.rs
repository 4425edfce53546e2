//! Verifies the URLs of endpoints, if the operator wants it: a receiver must return a challenge before it gets events.
//!
//! - A new endpoint is stored first, disabled and marked as unverified, because its receiver needs the secret to check the
//!   request. Enabling it repeats the challenge.
//! - The new URL of a verified endpoint is challenged before it is stored. If that fails, nothing changes.
//! - A chat channel cannot answer. A URL on its service's own hosts counts as verified while the endpoint has that format.
//!
//! A challenge belongs to one request and is stored nowhere. If the process ends before the answer is recorded, the endpoint
//! is as it was.
//!
//! An endpoint that was created or enabled while the option was off needs no challenge until its URL changes.

use recadero_core::failures::FailureCause;
use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::records::{Config, Endpoint};
use recadero_core::webhook::challenge::Unconfirmed;
use recadero_core::webhook::{BEGIN_WITHIN, challenge};

use crate::endpoints::concurrent_change;
use crate::request::conditional::IfMatch;
use crate::setup::sample::not_sent;
use crate::{Code, Problem, ProblemReason, Service};

impl Service {
    /// Verifies the URL of an endpoint that waits for it, and records that it is verified.
    pub(super) async fn verify_endpoint(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<(), Problem> {
        self.verify_url(workspace, endpoint).await?;
        let edit = |config: &mut Config, _| {
            // The URL or the format was changed in the meantime, and nobody has confirmed the new one.
            if config.url != endpoint.config.url || config.format != endpoint.config.format {
                return Err(concurrent_change());
            }
            config.unverified = false;
            Ok(())
        };
        self.update_config(workspace, &endpoint.id, &IfMatch::any(), edit).await.map(|_| ())
    }

    /// Sends a challenge to the URL of an endpoint. Returns an error if it is not returned.
    pub(super) async fn verify_url(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<(), Problem> {
        if !self.policy.verify_urls || endpoint.config.is_on_chat_host() {
            return Ok(());
        }
        let timeout = endpoint.config.timeout_under(&self.policy);
        let _permit = self.test_permit(workspace)?;
        let lane = LaneId { workspace: workspace.clone(), endpoint: endpoint.id.clone(), generation: 0, index: 0 };
        let success = endpoint.config.success_under(&self.policy);
        let (endpoints, begin_by) = (self.unprepared_endpoints(), self.clock.monotonic() + BEGIN_WITHIN);
        let confirmed = challenge::send(endpoints, success, lane, endpoint.clone(), self.clock.unix(), begin_by).await;
        confirmed.map_err(|postponed| not_sent(postponed, timeout))?.map_err(|unconfirmed| {
            let Unconfirmed { failure, status, detail, body } = unconfirmed;
            let sentence = format!("the receiver did not return the challenge: {detail}");
            let cause = failure.map(|reason| FailureCause { reason, status });
            let reason = ProblemReason::UnverifiedUrl { cause, timeout };
            Problem::with_field(Code::UnverifiedUrl, "url", sentence).with_reason(reason).with_response(body)
        })
    }
}
