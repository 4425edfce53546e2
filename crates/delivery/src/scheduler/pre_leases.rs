//! Accepts the lanes that an append has leased. Each of them comes with a reserved permit.

use std::time::Duration;

use recadero_core::decide::ids::LaneId;
use recadero_core::store::append::PreLease;
use recadero_core::store::lease::{ClaimRequest, Pool, Token};

use super::known_configs::RoutingVersions;
use super::{PendingWake, Scheduler};
use crate::claims;

impl Scheduler {
    /// Starts workers for pre-leased lanes.
    pub(super) fn accept_pre_leases(
        &mut self,
        leases: Vec<PreLease>,
        routings: &RoutingVersions,
        requested_at: Duration,
    ) {
        let mut unknown_configs = Vec::new();
        for lease in leases {
            let PreLease { lane, token, config_version, .. } = &lease;
            self.permits.use_reserved(&lane.workspace);
            if let Some(pending) = self.busy.get_mut(lane) {
                // The worker has committed the lane's last event and is about to end.
                *pending = PendingWake::Leased(*token);
                self.permits.release(Pool::Healthy, &lane.workspace);
                continue;
            }
            match routings.get(&lane.workspace).and_then(|version| self.known_configs.get(&lane.endpoint, version)) {
                Some(config) if config.version == *config_version => {
                    self.start_worker(Pool::Healthy, Box::new(lease.lease(config)), requested_at);
                }
                _ => unknown_configs.push(ClaimRequest {
                    lane: lane.clone(),
                    token: *token,
                    config: None,
                    takeover_until_ms: 0,
                }),
            }
        }
        // A claim with the token of the lease returns the same lease with its configuration.
        self.claim_all(Pool::Healthy, unknown_configs, routings);
    }

    /// Continues with a lane that an append leased before the lane's previous worker had ended.
    pub(super) fn claim_pre_leased(&mut self, lane: LaneId, token: Token) {
        if !self.permits.try_acquire(Pool::Healthy, &lane.workspace) {
            self.tasks.spawn(claims::give_back(self.context.clone(), vec![(lane, token)]));
            return;
        }
        let request = ClaimRequest { lane, token, config: None, takeover_until_ms: 0 };
        self.claim_all(Pool::Healthy, vec![request], &RoutingVersions::default());
    }
}
