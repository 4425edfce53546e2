//! What an installation without events costs Redis.

use std::time::{Duration, Instant};

use super::installation::set_plan;
use super::memory::behind::Servers;
use super::memory::bounds::figure;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_idle_processes_with_an_archive_run_about_a_thousand_commands_per_second() {
    let servers = Servers::start(0).await;
    let folder = tempfile::tempdir().unwrap();
    let archive = format!("file://{}", folder.path().display());
    let installation = servers.installation().with("RECADERO_PARTITIONS", "64").with("RECADERO_ARCHIVE_URL", &archive);
    let processes = [installation.serve().await, installation.serve().await];
    set_plan(&processes[0], "acme").await;
    let commands_per_second = async || {
        let started_at = Instant::now();
        let before = figure(&servers.redis, "total_commands_processed").await;
        tokio::time::sleep(Duration::from_secs(10)).await;
        (figure(&servers.redis, "total_commands_processed").await - before) / started_at.elapsed().as_secs_f64()
    };
    let starting = commands_per_second().await;
    let idle = commands_per_second().await;
    assert!(idle < 1_300.0, "{starting} commands per second, and then {idle}");
}
