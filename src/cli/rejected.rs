//! `recadero rejected`: lists rejected messages and publishes them again. It only needs RabbitMQ.

use std::sync::Arc;

use anyhow::bail;
use recadero_amqp::{AmqpPublisher, AmqpRejectedMessages};
use recadero_api::intake::rejected::RejectedView;
use recadero_core::rejects::{LIST_MAX, RejectedMessages, Summary, replay_all};

use super::client::Record;
use super::output::{self, printable};
use crate::config::{Amqp, AmqpOptions};
use crate::input::flags::Cleaned;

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
#[derive(clap::Args, Clone)]
struct List {
    #[command(flatten)]
    amqp: AmqpOptions,
    /// Maximum number of messages to list
    #[arg(long, default_value = "100", value_parser = Cleaned(clap::value_parser!(u32).range(1..=LIST_MAX as i64)))]
    limit: u32,
    /// Print one line of JSON for each message, with the fields of the API
    #[arg(long)]
    json: bool,
}

/// Publish rejected messages again
///
/// Use it after the cause is fixed. A message is removed from the rejected ones only when RabbitMQ has confirmed its
/// new copy. A message that is still invalid is rejected again.
#[derive(clap::Args, Clone)]
struct Replay {
    #[command(flatten)]
    amqp: AmqpOptions,
    /// Id of the message, as listed by `recadero rejected list`; without it, all messages are published
    id: Option<String>,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    match options.command {
        Command::List(options) => with_rejects(&options.amqp.check("rejected")?, async |rejects, _| {
            let summaries = rejects.summaries(0, options.limit as usize, &|message| Summary::of(message, None)).await?;
            if summaries.is_empty() {
                eprintln!("no rejected messages");
            }
            for summary in summaries {
                let line = if options.json { json_line(summary)? } else { columns(&summary) };
                output::print(&format!("{line}\n"))?;
            }
            Ok(())
        }),
        Command::Replay(options) => with_rejects(&options.amqp.check("rejected")?, async |rejects, exchange| {
            let replayed = match &options.id {
                Some(id) => rejects.replay(exchange, Some(id), 1).await?,
                None => replay_all(rejects, exchange, || true).await?,
            };
            if let (Some(id), 0) = (&options.id, replayed.count) {
                bail!("no rejected message has the id {id:?}");
            }
            println!("{} replayed", replayed.count);
            Ok(())
        }),
    }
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
    amqp: &Amqp,
    operation: impl AsyncFnOnce(&AmqpRejectedMessages, &str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    super::block_on(async {
        let publisher = Arc::new(AmqpPublisher::new(&amqp.url));
        let rejects = AmqpRejectedMessages::new(&amqp.url, publisher.clone());
        let result = operation(&rejects, &amqp.topology.exchange).await;
        rejects.close().await;
        publisher.close().await;
        result
    })
}
