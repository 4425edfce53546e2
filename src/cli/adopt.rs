//! `recadero adopt`: continues with the data that Redis has now.

mod report;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use recadero_amqp::{AmqpBroker, AmqpPublisher};
use recadero_api::console::console_session::end_platform_access;
use recadero_archive::{Archive, Error};
use recadero_core::events::event_types::EventTypes;
use recadero_core::events::sources::Sources;
use recadero_core::messaging::broker::Broker;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::security::renewal::Renewal;
use recadero_core::store::MembershipStore;
use recadero_core::store::journal::{ArchiveLink, JournalStore, LinkState};
use recadero_redis::{Adoption, RedisStore, survey};

use super::progress::Progress;
use super::serve::{TAKES_ALL_OPTIONS, hide_unless_own_or_server};
use super::serve::{refused, store_options};
use crate::config::{ConfigError, ServeOptions, open_archive};

/// The time limit of asking RabbitMQ, which the command does not need.
const RABBITMQ_TIME_MAX: Duration = Duration::from_secs(3);

/// Within this time, every process has seen a mark. The next command may rely on that.
const MARK_SEEN_WITHIN: Duration = Duration::from_secs(3);

const EXAMPLES: &str = "\
Examples:
  recadero adopt --dry-run                        See what Redis has, and what would happen
  recadero adopt --archive                        Continue with a backup that you have restored, and with the archive
  recadero endpoints apply -f export.yaml         Or fill an empty Redis first,
  recadero adopt --archive                        and then let events flow";

/// Continue with the data that Redis has now, after a loss or a restored backup
///
/// It needs Redis. Processes that wait for the lost data continue within seconds.
/// If the command is interrupted, they wait until you run it again.
///
/// Sequence numbers jump, so that none is used twice. All workspace tokens, staff tokens and sessions end. Admin tokens
/// stay valid.
///
/// Events flow as soon as it is done. So first repeat the erasures, deletions and rotations that the data lacks; admin
/// tokens work while the processes wait.
#[derive(clap::Args, Clone)]
#[command(mut_args = hide_unless_own_or_server)]
#[command(after_help = format!("{TAKES_ALL_OPTIONS}\n\n{EXAMPLES}"))]
pub struct Options {
    #[command(flatten)]
    serve: ServeOptions,
    /// Also take over the archive at RECADERO_ARCHIVE_URL, which any other installation then stops using; never in a drill
    #[arg(long)]
    archive: bool,
    /// Adopt a Redis without any workspace; the events that wait in RabbitMQ are then discarded
    ///
    /// Without this flag, the command refuses such a Redis with the status 1.
    #[arg(long)]
    allow_empty: bool,
    /// Only mark the data as lost and revoke the tokens, so that events wait while you apply an export; adopt it afterwards
    #[arg(long, conflicts_with_all = ["archive", "dry_run"])]
    mark: bool,
    /// Show what Redis has and what would happen, without changing anything
    #[arg(long)]
    dry_run: bool,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    super::block_on(adopt(options))
}

async fn adopt(options: Options) -> anyhow::Result<()> {
    let (settings, policy, location) = options.serve.stored_data().check("adopt")?;
    if options.archive && location.is_none() {
        bail!(ConfigError::new("archive-url", "is missing, and --archive needs it; set it as for the service"));
    }
    let store_options = store_options(&settings, &policy);
    let found = survey(&store_options).await.map_err(refused)?;
    report::found(&found, &settings);
    if options.mark {
        if !found.is_used && !options.allow_empty {
            bail!("{}; nothing was changed", report::refusal(&found));
        }
        RedisStore::open(store_options, Renewal::default(), Telemetry::default())
            .await
            .map_err(refused)?
            .begin_adoption()
            .await?;
        tokio::time::sleep(MARK_SEEN_WITHIN).await;
        println!("marked the data as lost; events wait in RabbitMQ until you run `recadero adopt`");
        return Ok(());
    }
    report::waiting_events(&found, waiting_events(&options.serve).await);
    let is_refused = found.workspaces == 0 && !options.allow_empty;
    if is_refused && !options.dry_run {
        bail!("{}; nothing was changed", report::refusal(&found));
    }

    let store = if options.dry_run {
        RedisStore::open_unchanged(store_options).await
    } else {
        RedisStore::open(store_options, Renewal::default(), Telemetry::default()).await
    };
    let store = store.map_err(refused)?;
    let mut step = ArchiveStep::Keep;
    if let (true, Some(location)) = (options.archive, &location) {
        let archive = open_archive(
            location,
            Arc::new(store.clone()),
            &settings,
            &policy,
            &EventTypes::new([]),
            Telemetry::default(),
        )?;
        let files = match archive.check_takeover(found.empty_partitions > 0).await {
            Err(Error::Refused(_)) => bail!(
                "the archive is missing at {location}: correct RECADERO_ARCHIVE_URL, or leave out --archive to begin an empty \
                 one; nothing was changed"
            ),
            files => files.context("nothing was changed")?,
        };
        println!("the archive {location} has {files} files, and goes to this data");
        if archive.check_identity().await.is_err() {
            println!("it is not linked to this data yet; an installation that still writes it will lose it");
        }
        step = ArchiveStep::TakeOver(Box::new(archive));
    } else {
        let is_linked = store.archive_link().await?.identity != 0;
        if is_linked && found.is_awaited {
            println!("this data keeps its archive, because the processes that had it wait here");
        } else if is_linked || store.journal().is_some() {
            println!("without --archive, this data can only begin an empty archive, and leaves any other alone");
            step = ArchiveStep::Leave;
        }
    }
    if options.dry_run {
        report::dry_run(&found, is_refused);
        return Ok(());
    }
    let adoption = change(&store, step).await.context("processes may wait until you run `recadero adopt` again")?;
    report::adopted(&adoption);
    Ok(())
}

enum ArchiveStep {
    Keep,
    /// The data may be a copy beside the installation that writes the archive.
    Leave,
    TakeOver(Box<Archive>),
}

async fn change(store: &RedisStore, step: ArchiveStep) -> anyhow::Result<Adoption> {
    store.begin_adoption().await?;
    end_platform_access(store).await?;
    let mut archived_ms = 0;
    match step {
        ArchiveStep::Keep => {}
        ArchiveStep::Leave => {
            let left = ArchiveLink { state: LinkState::Left, identity: 0 };
            while !store.link_archive(store.archive_link().await?, left, None).await? {}
        }
        ArchiveStep::TakeOver(archive) => archived_ms = archive.take_over().await?.unwrap_or(0),
    }
    let progress = Progress::default();
    let report = |so_far: &Adoption| progress.report(|| format!("{} workspaces so far", so_far.workspaces));
    Ok(store.finish_adoption(archived_ms, &report).await?)
}

/// The number of events in RabbitMQ's queues. `None` if the options do not name it, or it does not say.
async fn waiting_events(options: &ServeOptions) -> Option<u64> {
    if !options.is_set("amqp-url") {
        return None;
    }
    let amqp = options.amqp().check("adopt").ok()?;
    let broker =
        AmqpBroker::new(&amqp.url, amqp.topology, Sources::default(), false, Arc::new(AmqpPublisher::new(&amqp.url)));
    let counting = async {
        let mut events = 0;
        for queue in 0..broker.queues() {
            events += broker.queue_depth(queue).await.ok()??.ready;
        }
        Some(events)
    };
    tokio::time::timeout(RABBITMQ_TIME_MAX, counting).await.ok()?
}
