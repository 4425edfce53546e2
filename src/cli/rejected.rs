//! `recadero rejected`: lists rejected messages and publishes them again.
//!
//! A replay also needs Redis, which knows what was erased. A listing works without it, because it helps in an outage.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use anyhow::{Context, bail, ensure};
use async_trait::async_trait;
use recadero_amqp::{AmqpPublisher, AmqpRejectedMessages};
use recadero_api::intake::rejected::RejectedView;
use recadero_core::events::event::RejectReason;
use recadero_core::events::event_types::{EventTypes, UnknownEventTypes};
use recadero_core::events::message::{Message, SOURCE_HEADER};
use recadero_core::messaging::publisher::OutgoingMessage;
use recadero_core::messaging::rejects::{
    BODY_BYTES_MAX, LIST_MAX, RejectedMessages, ReplayError, ReplayFilter, Subject, Summary, replay_all,
};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::erasure_times::{ErasureTimes, WithoutErased};
use recadero_redis::{RedisStore, survey};

use super::client::Record;
use super::output::{self, printable};
use super::serve::{refused, store_options};
use crate::config::{AmqpOptions, SourcesOptions, StoreOptions};
use crate::input::flags::Trimmed;

/// List rejected messages, or publish them again
///
/// A listing reaches the first 1,000 messages. A replay also covers those beyond, and keeps their order. If something
/// else reads the queue, either command waits up to six seconds, and then reads alongside it. It may then get only some
/// messages, and their order can change, but none is lost.
///
/// RabbitMQ 4.2.6 and 4.3.0 show a queue's size only to users who may configure it. For other users, a replay takes at
/// most 1,000 messages at a time, and there are no metrics of queues or expired events.
#[derive(clap::Args, Clone)]
pub struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand, Clone)]
enum Command {
    List(List),
    Replay(Replay),
}

/// List rejected messages, oldest first
///
/// Prints one line per message with these tab-separated columns: id, reason, routing key, workspace, message id and
/// detail. The messages stay in the queue.
///
/// If --redis-url is set, a message that a replay would discard has the reason `erased`, and its body is not shown.
#[derive(clap::Args, Clone)]
struct List {
    /// Maximum number of messages to list
    #[arg(long, default_value = "100", value_parser = Trimmed(clap::value_parser!(u32).range(1..=LIST_MAX as i64)))]
    limit: u32,
    /// Print one line of JSON for each message, with the fields of the API
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    amqp: AmqpOptions,
    #[command(flatten)]
    sources: SourcesOptions,
    #[command(flatten)]
    store: StoreOptions,
}

/// Publish rejected messages again
///
/// Use it after the cause is fixed. A message is removed from the rejected ones only when RabbitMQ has confirmed its
/// new copy. A message that is still invalid is rejected again.
///
/// A message is left out and discarded if its contact was erased or its workspace deleted after its rejection. To know
/// that, the command needs Redis and the sources file of the service.
#[derive(clap::Args, Clone)]
struct Replay {
    /// Id of the message, as listed by `recadero rejected list`; without it, all messages are published
    id: Option<String>,
    #[command(flatten)]
    amqp: AmqpOptions,
    #[command(flatten)]
    sources: SourcesOptions,
    #[command(flatten)]
    store: StoreOptions,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => {
            with_rejects(&options.amqp, &options.sources, async |rejects, _| list(rejects, &options).await)
        }
        Command::Replay(options) => with_rejects(&options.amqp, &options.sources, async |rejects, exchange| {
            replay(rejects, exchange, &options).await
        }),
    }
}

async fn list(rejects: &AmqpRejectedMessages, options: &List) -> anyhow::Result<()> {
    let summarize = |message: &Message| Summary::of(message, rejects.sources(), None);
    let mut summaries = rejects.summaries(0, options.limit as usize, &summarize).await?;
    if summaries.is_empty() {
        eprintln!("no rejected messages");
    } else if options.store.is_set("redis-url")
        && let Err(error) = hide_erased(&mut summaries, &options.store).await
    {
        eprintln!("warning: erased messages are listed like the others: {error:#}");
    }
    for summary in summaries {
        let line = if options.json { json_line(summary)? } else { columns(&summary) };
        output::print(&format!("{line}\n"))?;
    }
    Ok(())
}

async fn hide_erased(summaries: &mut [Summary], options: &StoreOptions) -> anyhow::Result<()> {
    let store = open_store(options).await?;
    Ok(erasure_times(&store).hide_erased(summaries).await?)
}

async fn replay(rejects: &AmqpRejectedMessages, exchange: &str, options: &Replay) -> anyhow::Result<()> {
    let store = open_store(&options.store).await.context(
        "nothing was replayed, because only Redis knows which messages are erased; set RECADERO_REDIS_URL and the other \
         options of the store as for the service",
    )?;
    let filter = Filter {
        without_erased: WithoutErased { times: erasure_times(&store), sources: rejects.sources() },
        has_sources_file: options.sources.is_set("sources-file"),
        unreadable: AtomicUsize::new(0),
    };
    let result = match &options.id {
        Some(id) => rejects.replay(exchange, Some(id), 1, &filter).await?,
        None => replay_all(rejects, exchange, &filter, || true).await?,
    };
    if let (Some(id), 0) = (&options.id, result.removed()) {
        bail!("no rejected message has the id {id:?}");
    }
    let unreadable = filter.unreadable.into_inner();
    println!("{} replayed", result.count - unreadable);
    if unreadable > 0 {
        println!("{unreadable} still rejected: this sources file finds no workspace in them");
    }
    if result.erased > 0 {
        println!("{} left out and discarded: the contact was erased, or the workspace deleted", result.erased);
    }
    Ok(())
}

/// Leaves out erased messages. It stops at a message whose workspace and contact only the service's sources would tell.
struct Filter<'a> {
    without_erased: WithoutErased<'a, RedisStore>,
    has_sources_file: bool,
    /// How many messages were rejected again, because their source does not find their workspace.
    unreadable: AtomicUsize,
}

impl Filter<'_> {
    /// The service may have a newer sources file. It would then deliver a message that could not be checked here.
    fn reject_unreadable(&self, message: OutgoingMessage) -> OutgoingMessage {
        let is_of_source = message.properties.headers.contains_key(SOURCE_HEADER);
        if !is_of_source || Subject::of(&message, self.without_erased.sources).is_some() {
            return message;
        }
        self.unreadable.fetch_add(1, Ordering::Relaxed);
        let message = Message::from(message);
        let any_type = EventTypes::new([]).with_unknown(UnknownEventTypes::Accept);
        let rejection = message.decode(self.without_erased.sources, &any_type, BODY_BYTES_MAX).err();
        message.to_rejected(&rejection.unwrap_or_else(|| RejectReason::MissingWorkspaceId.with_detail("")))
    }
}

#[async_trait]
impl ReplayFilter for Filter<'_> {
    async fn retain(&self, messages: Vec<OutgoingMessage>) -> Result<Vec<OutgoingMessage>, ReplayError> {
        let foreign_exchange = messages.iter().find_map(|it| it.properties.headers.get(SOURCE_HEADER)?.as_text());
        if !self.has_sources_file
            && let Some(exchange) = foreign_exchange
        {
            return Err(ReplayError::Unchecked(format!(
                "a message came from the exchange {exchange:?}; set RECADERO_SOURCES_FILE as for the service, or name a \
                 file with `sources: []` if it has none"
            )));
        }
        let retained = self.without_erased.retain(messages).await?;
        Ok(retained.into_iter().map(|message| self.reject_unreadable(message)).collect())
    }
}

/// Opens the service's store. An unused one would pass every message.
async fn open_store(options: &StoreOptions) -> anyhow::Result<RedisStore> {
    let settings = options.check("rejected")?;
    let options = store_options(&settings, &Policy::default());
    let is_used = survey(&options).await.map_err(refused)?.is_used;
    ensure!(is_used, "this Redis has no data of Recadero with the prefix {:?}", settings.prefix);
    RedisStore::open_unchanged(options).await.map_err(refused)
}

fn erasure_times(store: &RedisStore) -> ErasureTimes<'_, RedisStore> {
    ErasureTimes { store, now_ms: Clock::system().unix_ms() }
}

fn columns(summary: &Summary) -> String {
    let workspace = summary.workspace.as_deref().unwrap_or("-");
    let message_id = summary.message_id.as_deref().unwrap_or("-");
    let cells = [&summary.id, &summary.reason, &summary.routing_key, workspace, message_id, &summary.detail];
    cells.map(printable).join("\t")
}

fn json_line(summary: Summary) -> anyhow::Result<String> {
    Ok(Record::parse(&serde_json::to_vec(&RejectedView::from(summary))?)?.json_line())
}

/// Runs an operation on the rejected messages, and closes the connections even if it fails.
fn with_rejects(
    amqp: &AmqpOptions,
    sources: &SourcesOptions,
    operation: impl AsyncFnOnce(&AmqpRejectedMessages, &str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let amqp = amqp.check("rejected")?;
    let sources = sources.check(&amqp.topology)?;
    super::block_on(async {
        let publisher = Arc::new(AmqpPublisher::new(&amqp.url));
        let rejects = AmqpRejectedMessages::new(&amqp.url, publisher.clone(), sources);
        let result = operation(&rejects, &amqp.topology.exchange).await;
        rejects.close().await;
        publisher.close().await;
        result
    })
}
