//! Tells a client whether a change that got 503 may have been made.
//!
//! The store confirms a change only when its replicas have it, and can wait 30 seconds for one that is missing. A client that
//! repeated its request after each 503 would create an endpoint each time. So a change first waits for the replicas, and is
//! refused before it begins if that takes too long. A failure after that point leaves the outcome open, and the error says so.
//!
//! Rejected: waiting before each write of the store. A change can take several writes, and its audit entry should be written
//! even if it cannot be confirmed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use axum::RequestExt as _;
use axum::extract::{RawPathParams, Request};
use axum::response::{IntoResponse, Response};
use recadero_core::ids::WorkspaceId;

use crate::{Problem, ProblemReason, Service, audit};

/// Whether a request has begun a change. It is an extension of the request, and can be read after the request has timed out.
#[derive(Clone, Default)]
pub struct Change {
    has_begun: Arc<AtomicBool>,
}

impl Change {
    /// Makes the change of a form that shows errors beside its input. All other changes wait before their handler runs.
    pub async fn make<T>(
        &self,
        service: &Service,
        workspace: &WorkspaceId,
        change: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        self.begin(service, Some(workspace)).await?;
        change.await.map_err(|problem| self.unconfirmed(&problem).unwrap_or(problem))
    }

    /// Adds to an error response that the change may have been made, if that is so.
    pub(crate) fn qualify(&self, response: Response) -> Response {
        let unconfirmed = response.extensions().get::<Problem>().and_then(|problem| self.unconfirmed(problem));
        unconfirmed.map_or(response, Problem::into_response)
    }

    async fn begin(&self, service: &Service, workspace: Option<&WorkspaceId>) -> Result<(), Problem> {
        if let Err(error) = service.store.await_replicas(workspace).await {
            audit::describe_void();
            return Err(Problem::from(error).followed_by(" (nothing was changed)"));
        }
        self.has_begun.store(true, Ordering::Relaxed);
        Ok(())
    }

    /// The error that replaces `problem` if that leaves the outcome of the change open.
    fn unconfirmed(&self, problem: &Problem) -> Option<Problem> {
        let is_open = matches!(problem.reason(), Some(ProblemReason::StoreUnavailable | ProblemReason::TimedOut));
        if !is_open || !self.has_begun.load(Ordering::Relaxed) {
            return None;
        }
        let problem = problem.clone().followed_by(", but check first: the change may have been made");
        Some(problem.with_reason(ProblemReason::ChangeUnconfirmed))
    }
}

/// Waits until the store can confirm the change of this request.
pub(crate) async fn begin(service: &Service, request: &mut Request) -> Result<(), Problem> {
    let params = request.extract_parts::<RawPathParams>().await.ok();
    let workspace = params.iter().flatten().find(|(name, _)| *name == "workspace");
    let workspace = workspace.and_then(|(_, id)| WorkspaceId::parse(id));
    let change = request.extensions().get::<Change>().cloned().unwrap_or_default();
    change.begin(service, workspace.as_ref()).await
}
