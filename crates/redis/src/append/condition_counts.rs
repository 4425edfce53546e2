//! Writes and reads the counts of conditions. See `append/condition_counts.lua`.

use std::collections::BTreeMap;

use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::HOUR_MS;
use recadero_core::routing::categories::Category;
use recadero_core::store::Result;
use recadero_core::store::condition_counts::{ConditionCounts, ConditionHour, EndpointCounts, add_categories};

use super::scripts::{ConditionHourReply, ConditionHours, CountConditions, Counts};
use crate::RedisStore;

/// The maximum number of endpoints in one call.
const ENDPOINTS_PER_CALL: usize = 128;

impl RedisStore {
    pub(crate) async fn add_condition_counts(&self, counts: &[EndpointCounts]) -> Result<()> {
        // Each endpoint once, in the order of a frame.
        let mut sums = BTreeMap::<_, (ConditionCounts, Vec<Category>)>::new();
        for EndpointCounts { workspace, endpoint, counts, excluded } in counts {
            let (sum, categories) = sums.entry((self.partition(workspace), workspace, endpoint)).or_default();
            *sum += *counts;
            add_categories(categories, excluded);
        }
        let sums = Vec::from_iter(sums);
        let groups = self.call_groups(&sums, |((partition, ..), _)| *partition);
        let calls: Vec<_> = groups.flat_map(|group| group.chunks(ENDPOINTS_PER_CALL)).collect();
        for sums in calls {
            let mut frame = self.frame();
            let mut counts = Vec::new();
            for ((_, workspace, endpoint), (sum, categories)) in sums {
                frame.add_endpoint(workspace, endpoint);
                let categories = categories.iter().map(Category::to_line).collect();
                counts.push(Counts { matched: sum.matched, excluded: sum.excluded, categories });
            }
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
        let read = |ConditionHourReply { hour, matched, excluded, categories }| ConditionHour {
            hour_ms: hour * HOUR_MS,
            counts: ConditionCounts { matched, excluded },
            excluded: categories.iter().filter_map(|line| Category::from_line(line)).collect(),
        };
        Ok(hours.into_iter().map(read).collect())
    }
}
