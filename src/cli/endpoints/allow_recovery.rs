//! `recadero endpoints allow-recovery`: the step for existing endpoints after the preset was turned on.
//!
//! Rejected: editing an export and applying it, which would undo what customers change in between.

use anyhow::Context;
use recadero_core::settings::policy::OnExhausted;
use reqwest::Method;
use serde_json::json;

use super::Api;

/// Set `recover` for all endpoints that hold events and lack it
///
/// Run it after turning on RECADERO_PRESET or RECADERO_RECOVERY. It also changes endpoints whose owners have chosen
/// `recover: false`, because the stored setting is the same. It changes nothing else, and can be run again.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(flatten)]
    api: Api,
    /// Show the endpoints without changing them
    #[arg(long)]
    dry_run: bool,
}

pub async fn run(options: Options) -> anyhow::Result<()> {
    let client = options.api.client()?;
    let mut count = 0;
    for workspace in client.workspaces(false).await? {
        for endpoint in workspace.endpoints.into_iter().flatten() {
            let holds = endpoint.on_exhausted.or(endpoint.default_on_exhausted) == Some(OnExhausted::Hold);
            if !holds || endpoint.recover == Some(true) {
                continue;
            }
            let id = endpoint.id.unwrap_or_default();
            if !options.dry_run {
                // The endpoint may have been deleted since.
                let path = format!("/v1/workspaces/{}/endpoints/{id}", workspace.id);
                client.request_optional(Method::PATCH, &path, Some(&json!({"recover": true}))).await.context(path)?;
            }
            println!("~ {}/{id}: recover: true", workspace.id);
            count += 1;
        }
    }
    println!("{count} {}", if options.dry_run { "to change (dry run)" } else { "changed" });
    Ok(())
}
