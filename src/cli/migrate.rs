//! `recadero migrate`: brings the data in Redis to the newest format. It only needs Redis.

use std::mem::{Discriminant, discriminant};
use std::time::Duration;

use anyhow::anyhow;
use bytesize::ByteSize;
use parking_lot::Mutex;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::StoreError;
use recadero_core::store::format::{FORMAT_NEWEST, MigrationStep};
use recadero_redis::migrate::{Counts, Decisions, MemoryNeed, Migration, Plan, Progress};

use super::serve::{TAKES_ALL_OPTIONS, hide_unless_own_or_server};
use super::serve::{refused, store_options};
use crate::config::ServeOptions;

/// The shortest time between two lines about the same step.
const PROGRESS_EVERY: Duration = Duration::from_secs(2);

const EXAMPLES: &str = "\
Examples:
  recadero migrate --dry-run      Say what would be done, and how much memory it needs
  recadero migrate                Bring the data to the newest format
  recadero migrate --clean        Remove the keys of format 1, when the new release has proven itself";

/// Bring the data in Redis to the newest format
///
/// It only needs Redis. It can be interrupted at any point and run again. It refuses to
/// run while it can see a process of an earlier release.
///
/// From format 8: upgrade all processes first. Events flow while the format is raised. There is no way back.
///
/// From formats 3 to 7, which this release does not serve: stop the processes of earlier releases first. It takes a second.
///
/// From format 1: stop all processes first; events wait in RabbitMQ. The data is copied to new keys, and the old ones stay
/// until --clean.
///
/// If two migrations run at once, the earlier one fails.
#[derive(clap::Args, Clone)]
#[command(mut_args = hide_unless_own_or_server)]
#[command(after_help = format!("{TAKES_ALL_OPTIONS}\n\n{EXAMPLES}"))]
pub struct Options {
    /// Say what would be done and how much memory it needs, and change nothing
    #[arg(long)]
    dry_run: bool,
    /// Also remove the keys of format 1, once they are converted
    #[arg(long)]
    clean: bool,
    /// Promise that no process of an earlier release runs, where Redis does not show it
    #[arg(long)]
    no_old_processes: bool,
    #[command(flatten)]
    serve: ServeOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let settings = options.serve.check_store("migrate")?;
    let decisions = Decisions { no_old_processes: options.no_old_processes, removes_old_keys: options.clean };
    let lines = ProgressLines { clock: Clock::system(), last: Mutex::default() };
    let report = |progress| lines.print(progress);
    super::block_on(async {
        let migration = Migration::open(store_options(&settings, &Policy::default())).await.map_err(refused)?;
        let Some(plan) = migration.plan(&report).await.map_err(failed)? else {
            println!(
                "nothing to do: no data has the prefix {}; `serve` starts in format {FORMAT_NEWEST}",
                settings.prefix
            );
            return Ok(());
        };
        if options.dry_run {
            print_plan(&plan, decisions);
            return Ok(());
        }
        if let Some(counts) = migration.run(&plan, decisions, &report).await.map_err(failed)? {
            print_counts(counts);
        }
        match plan.format {
            FORMAT_NEWEST => println!("the store already has the newest format, {FORMAT_NEWEST}"),
            format => println!("migrated from format {format} to format {FORMAT_NEWEST}"),
        }
        if options.clean {
            println!("{} keys of format 1 removed", migration.remove_old_keys(&report).await.map_err(failed)?);
        } else if plan.has_old_keys || plan.copy.is_some() {
            println!("{}", MigrationStep::Clean.advice());
        }
        Ok(())
    })
}

fn failed(error: StoreError) -> anyhow::Error {
    match error {
        StoreError::Refused(detail) => anyhow!(detail),
        StoreError::Full(_) => anyhow!("{error}; nothing is lost: raise maxmemory, and run `recadero migrate` again"),
        _ => anyhow!("{error}; nothing is lost: run `recadero migrate` again"),
    }
}

fn print_plan(plan: &Plan, decisions: Decisions) {
    println!("the store has format {}, and the newest is {FORMAT_NEWEST}", plan.format);
    match plan.copy {
        Some(Counts { workspaces, endpoints, waiting_events, .. }) => {
            println!(
                "would copy {workspaces} workspaces, {endpoints} endpoints and {waiting_events} waiting events to new keys, \
                 with their history; no process may run meanwhile"
            );
            if plan.memory.is_empty() {
                println!("memory: Redis does not show it; the copy needs a little more than the data takes");
            }
        }
        None if plan.format < FORMAT_NEWEST => {
            println!("would raise the format; that needs no memory, and there is no way back");
        }
        None => println!("would change nothing, and needs no memory"),
    }
    for MemoryNeed { server, needed, used, max } in &plan.memory {
        let max = if *max == 0 { "no limit".to_owned() } else { format!("a limit of {}", ByteSize(*max)) };
        println!(
            "memory: the copy needs about {} on {server}, which uses {} and has {max}",
            ByteSize(*needed),
            ByteSize(*used)
        );
    }
    match (plan.has_old_keys || plan.copy.is_some(), decisions.removes_old_keys) {
        (true, true) => println!("would remove the keys of format 1"),
        (true, false) => println!("the keys of format 1 stay until `recadero migrate --clean`"),
        (false, _) => {}
    }
    for obstacle in plan.obstacles(decisions) {
        println!("would refuse: {obstacle}");
    }
}

fn print_counts(counts: Counts) {
    println!("copied and compared:");
    for (count, name) in [
        (counts.workspaces, "workspaces"),
        (counts.endpoints, "endpoints"),
        (counts.waiting_events, "waiting events"),
        (counts.dropped_events, "dropped events"),
        (counts.kept_events, "kept payloads"),
        (counts.log_rows, "rows of attempts logs"),
        (counts.quota_failures, "failures in the error quota"),
        (counts.ids_seen, "ids seen"),
        (counts.notices, "unsent notices"),
    ] {
        println!("{count:>12} {name}");
    }
}

/// Prints a line to stderr when a step begins, and now and then while it lasts.
struct ProgressLines {
    clock: Clock,
    /// The step of the last line, and its time.
    last: Mutex<Option<(Discriminant<Progress>, Duration)>>,
}

impl ProgressLines {
    fn print(&self, progress: Progress) {
        let (step, now) = (discriminant(&progress), self.clock.monotonic());
        let mut last = self.last.lock();
        if last.is_some_and(|(last_step, at)| last_step == step && now < at + PROGRESS_EVERY) {
            return;
        }
        *last = Some((step, now));
        let percent = |done: u64, total: u64| (100 * done / total.max(1)).min(100);
        match progress {
            Progress::LookingForOldProcesses => eprintln!("looking for old processes"),
            Progress::RemovingPartialCopy => eprintln!("removing what an earlier run may have copied"),
            Progress::Copying { done, total } => eprintln!("copying: {} %", percent(done, total)),
            Progress::Comparing { done, total } => eprintln!("comparing: {} %", percent(done, total)),
            Progress::SettingFormat => eprintln!("setting the format"),
            Progress::RemovingOldKeys { done } => eprintln!("removing old keys: {done}"),
        }
    }
}
