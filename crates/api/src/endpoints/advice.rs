//! What is wrong with an endpoint and what to do next, for the console.

use recadero_core::failures::{Advice, Circumstances, Findings};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::replays::ReplayState;

use crate::{Service, UrlAccess};

impl Service {
    /// The advice for an endpoint that was just read. If its log cannot be read, the advice rests on its last attempt, so that
    /// the endpoint can still be edited and enabled.
    pub async fn advice(&self, access: UrlAccess, workspace: &WorkspaceId, endpoint: &Endpoint) -> Advice {
        self.advice_after(access, workspace, endpoint, None).await
    }

    /// The same after a test event, which the log may lack.
    pub async fn advice_after(
        &self,
        access: UrlAccess,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        test: Option<&Attempt>,
    ) -> Advice {
        let mut findings = Findings::read(&*self.store, &self.policy, workspace, endpoint).await.unwrap_or_default();
        if let Some(test) = test {
            findings.recent.insert(0, Attempt { number: u64::MAX, ..test.clone() });
        }
        for (sibling, _) in findings.shares.iter_mut().flat_map(|shares| &mut shares.siblings) {
            access.mask(std::slice::from_mut(sibling));
        }
        Advice::of(endpoint, findings, self.circumstances(workspace, endpoint).await, &self.policy)
    }

    async fn circumstances(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Circumstances {
        let forecast = self.forecast(workspace, endpoint).await.unwrap_or_default();
        let lag = self.lag(workspace, endpoint, forecast).await;
        let lost = self.lost(workspace, endpoint).await.unwrap_or_default();
        let mut replay = None;
        if lost.is_some() || endpoint.dropped.missed() > 0 {
            replay = self.find_replay(workspace, &endpoint.id).await.unwrap_or_default();
        }
        let is_resent = lost.as_ref().zip(replay.as_ref()).is_some_and(|(lost, replay)| lost.is_resent_by(replay));
        Circumstances {
            now_ms: self.now_ms(),
            is_behind: lag.is_some_and(|lag| lag.is_lasting && !lag.remedies.is_empty()),
            is_our_outage: self.is_postponed(endpoint),
            has_lost_events: lost.is_some_and(|lost| lost.is_archived) && !is_resent,
            is_resending: replay.is_some_and(|replay| replay.state == ReplayState::Running),
        }
    }
}
