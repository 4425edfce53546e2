//! Endpoints with a chat format: their checks, their language and their rate.

use recadero_core::ids::WorkspaceId;
use recadero_core::settings::pace::Rate;
use recadero_core::store::records::{Config, Endpoint};

use crate::{Code, Problem, ProblemReason, Service};

/// Refuses what cannot be combined with a chat format.
pub(super) fn check(config: &Config) -> Result<(), Problem> {
    if config.format.is_json() {
        return Ok(());
    }
    if config.batch.is_some() {
        let sentence = format!("cannot be combined with the format {}; set it to null", config.format.as_str());
        return Err(
            Problem::with_field(Code::InvalidBody, "batch", sentence).with_reason(ProblemReason::ChatWithBatches)
        );
    }
    Ok(())
}

impl Service {
    /// The rate that is in force for an endpoint: its own, its workspace's or its chat service's.
    pub async fn rate_in_force(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Option<Rate>, Problem> {
        let of_workspace = self.workspace(workspace).await?.record.rate;
        Ok(endpoint.config.rate_under(of_workspace))
    }

    /// Gives a chat endpoint without a language that of its workspace.
    pub(super) async fn complete_locale(&self, workspace: &WorkspaceId, config: &mut Config) -> Result<(), Problem> {
        if config.format.is_chat() && config.locale.is_none() {
            config.locale = Some(self.workspace(workspace).await?.record.locale);
        }
        Ok(())
    }
}
