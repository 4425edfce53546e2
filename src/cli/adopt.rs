//! `recadero adopt`: continues with the data that Redis has now. It only needs Redis.

use anyhow::anyhow;
use recadero_api::console::console_session::end_platform_access;
use recadero_core::clock::rfc3339;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::publisher::OUTCOMES;
use recadero_core::reporting::audit::AuditAction;
use recadero_core::settings::policy::Policy;
use recadero_redis::{Adoption, RedisStore};

use super::progress::Progress;
use super::serve::{refused, store_options};
use crate::config::ServeOptions;

/// What lost data can have undone, with the entries of the audit log that record it.
const TO_REPEAT: [(&str, &[AuditAction]); 4] = [
    ("erasures of contacts", &[AuditAction::ContactErased]),
    ("deletions", &[AuditAction::WorkspaceDeleted, AuditAction::EndpointDeleted]),
    ("rotations of secrets", &[AuditAction::SecretRotated, AuditAction::SecretRotationFinished]),
    ("other changes", &[AuditAction::WorkspaceChanged, AuditAction::EndpointCreated, AuditAction::EndpointChanged]),
];

const EXAMPLES: &str = "\
Examples:
  recadero adopt                                  Continue with a backup that you have restored
  recadero endpoints apply -f export.yaml         Or fill an empty Redis first,
  recadero adopt                                  and then let events flow";

/// Continue with the data that Redis has now, after a loss or a restored backup
///
/// It takes the options of `serve`, and only needs Redis. Processes that wait for the lost data continue within seconds.
/// If the command is interrupted, they wait until you run it again.
///
/// Sequence numbers jump, so that none is used twice. All workspace tokens, staff tokens and sessions end. Admin tokens
/// stay valid.
///
/// Events flow as soon as it is done. So first repeat the erasures, deletions and rotations that the data lacks; admin
/// tokens work while the processes wait.
#[derive(clap::Args, Clone)]
#[command(after_help = EXAMPLES)]
pub struct Options {
    #[command(flatten)]
    serve: ServeOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let settings = options.serve.check_store("adopt")?;
    let progress = Progress::default();
    let report = |so_far: &Adoption| progress.report(|| format!("{} workspaces so far", so_far.workspaces));
    let adoption = super::block_on(async {
        let options = store_options(&settings, &Policy::default());
        let store = RedisStore::open(options, Telemetry::default()).await.map_err(refused)?;
        let adopting = async {
            store.begin_adoption().await?;
            end_platform_access(&store).await?;
            store.finish_adoption(&report).await
        };
        adopting.await.map_err(|error| anyhow!("{error}; processes may wait until you run `recadero adopt` again"))
    })?;
    print(&adoption);
    Ok(())
}

fn print(Adoption { workspaces, endpoints, damaged, used_ms, .. }: &Adoption) {
    println!("adopted {workspaces} workspaces with {endpoints} endpoints; events flow again");
    println!("sequence numbers have jumped, and all workspace tokens, staff tokens and sessions have ended");
    for workspace in damaged {
        println!("the workspace {workspace} has damaged data; its sequence numbers may repeat");
    }
    match used_ms {
        Some(used_ms) => println!("\nThis data was last in use at {}.", rfc3339(*used_ms)),
        None => println!("\nRedis was empty, wholly or in part."),
    }
    println!(
        "Repeat what was done since your backup or export. The exchange {OUTCOMES} has published each\n\
         action to the queues that you have bound to these routing keys:\n"
    );
    for (name, actions) in TO_REPEAT {
        let keys: Vec<_> = actions.iter().map(|action| format!("audit.{}", action.as_str())).collect();
        println!("  {name:<22} {}", keys.join(", "));
    }
    println!(
        "\nAn entry names the workspace, the endpoint and the time, but no contact and no secret.\n\
         Publish the events of that time again, with the same ids."
    );
}
