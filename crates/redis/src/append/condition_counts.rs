//! Writes and reads the counts of conditions. See `append/condition_counts.lua`.

use std::collections::BTreeMap;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::HOUR_MS;
use recadero_core::store::Result;
use recadero_core::store::condition_counts::{ConditionCounts, ConditionHour, EndpointCounts};

use super::scripts::{ConditionHourReply, ConditionHours, CountConditions, Counts};
use crate::RedisStore;

/// The maximum number of endpoints in one call.
const ENDPOINTS_PER_CALL: usize = 128;

impl RedisStore {
    pub(crate) async fn add_condition_counts(&self, counts: &[EndpointCounts]) -> Result<()> {
        // Each endpoint once, in the order of a frame.
        let mut sums = BTreeMap::<_, ConditionCounts>::new();
        for EndpointCounts { workspace, endpoint, counts } in counts {
            *sums.entry((self.partition(workspace), workspace, endpoint)).or_default() += *counts;
        }
        let sums = Vec::from_iter(sums);
        let groups = self.call_groups(&sums, |((partition, ..), _)| *partition);
        let calls: Vec<_> = groups.flat_map(|group| group.chunks(ENDPOINTS_PER_CALL)).collect();
        for sums in calls {
            let mut frame = self.frame();
            for ((_, workspace, endpoint), _) in sums {
                frame.add_endpoint(workspace, endpoint);
            }
            let counts = sums.iter().map(|(_, it)| Counts { matched: it.matched, excluded: it.excluded }).collect();
            self.connections.run(&self.frame_call(&frame.sorted(), &CountConditions { counts })).await?;
        }
        Ok(())
    }

    pub(crate) async fn read_condition_hours(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<Vec<ConditionHour>> {
        let hours = self.connections.run(&self.endpoint_call(workspace, endpoint, &ConditionHours {})).await?;
        let read = |ConditionHourReply { hour, matched, excluded }| ConditionHour {
            hour_ms: hour * HOUR_MS,
            counts: ConditionCounts { matched, excluded },
        };
        Ok(hours.into_iter().map(read).collect())
    }
}
