//! The problems of storing an endpoint.

use recadero_core::store::records::{LANE_GENERATIONS_MAX, PutResult, WORKSPACE_CONDITIONS_BYTES_MAX};

use super::concurrent_change;
use super::import::external_id_taken;
use crate::{Code, Problem, ProblemReason, Service};

impl Service {
    /// Returns an error unless an endpoint was stored.
    pub(super) fn check_put(&self, put: PutResult) -> Result<(), Problem> {
        match put {
            PutResult::Done => Ok(()),
            PutResult::Missing => Err(Problem::no_endpoint()),
            PutResult::Conflict => Err(concurrent_change()),
            PutResult::ExternalIdTaken => Err(external_id_taken()),
            PutResult::LimitReached => {
                let limit = self.policy.limits.endpoints;
                let detail = format!("the workspace has reached its limit of {limit} endpoints; delete one first");
                Err(Problem::new(Code::LimitReached, detail).with_reason(ProblemReason::EndpointLimit { limit }))
            }
            PutResult::ConditionsLimit => {
                let detail = format!(
                    "the conditions of all endpoints of the workspace would have more than {WORKSPACE_CONDITIONS_BYTES_MAX} bytes"
                );
                Err(Problem::with_field(Code::LimitReached, "conditions", detail).with_reason(
                    ProblemReason::WorkspaceConditionsTooLarge { bytes_max: WORKSPACE_CONDITIONS_BYTES_MAX },
                ))
            }
            PutResult::Draining => {
                let changed =
                    format!("was changed {LANE_GENERATIONS_MAX} times while events from earlier settings are waiting");
                let detail = format!("{changed}; try again when they have been delivered");
                Err(Problem::with_field(Code::Conflict, "lanes", detail)
                    .with_reason(ProblemReason::LaneChangeLimit { limit: LANE_GENERATIONS_MAX }))
            }
        }
    }
}
