//! `recadero publish`: publishes sample events or those of a file, like an upstream service.

mod check;
mod destination;
mod mapped;
mod samples;
mod source;
mod splitter;

use std::path::PathBuf;
use std::time::Duration;

use recadero_core::events::sources::Sources;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::Clock;
use tokio::time::interval;
use url::Url;

use self::destination::{Destination, UnknownType};
use self::source::Source;
use super::output;
use crate::command::UsageError;
use crate::config::{AmqpOptions, EventRuleOptions, SourcesOptions};
use crate::input::flags::{self, ApiToken, Trimmed};

/// The maximum number of events in a batch. The next batch is sent when all of them are confirmed.
const BATCH_EVENTS_MAX: usize = 256;
/// The number of batches per second if a rate is set.
const BATCHES_PER_SECOND: u32 = 20;
/// The interval of progress messages.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(1);

const DEFAULT_WORKSPACE: &str = "demo";

const EXAMPLES: &str = "\
Examples:
  recadero publish --workspace acme                            Publish each sample event once
  recadero publish --type message.sent --count 500 --rate 50   Publish 50 events per second for 10 seconds
  recadero publish --file events.ndjson                        Publish your own events
  recadero publish --api-url http://127.0.0.1:8080 --api-token TOKEN
                                                               Publish over HTTP, for example to `recadero dev`
  recadero publish --check --file events.ndjson                Find values that receivers may write differently
  recadero publish --check --file messages.json --sources-file sources.yaml
                                                               Show what messages of sources would become";

/// Publish sample events or your own events
///
/// Publishes to RabbitMQ, or over HTTP with --api-url. Waits until each event is confirmed, and prints progress and the rate
/// on stderr.
#[derive(clap::Args, Clone)]
#[command(after_long_help = EXAMPLES)]
pub struct Options {
    /// Workspace to publish as; defaults to demo
    #[arg(long, value_parser = Trimmed(flags::workspace), help_heading = EVENTS)]
    workspace: Option<WorkspaceId>,
    /// Event type of the samples; without it, all types with a sample take turns
    ///
    /// It can be a standard type, one of --event-types-file, or with --api-url one that the service accepts.
    ///
    /// If the type has no sample, the event has only its type and id.
    #[arg(long = "type", value_name = "TYPE", conflicts_with = "file", help_heading = EVENTS)]
    #[arg(value_parser = Trimmed(clap::builder::StringValueParser::new()))]
    event_type: Option<String>,
    /// File with events: JSON objects with an `event_type`, one after another (NDJSON) or in an array; `-` reads stdin
    #[arg(long, help_heading = EVENTS)]
    file: Option<PathBuf>,
    /// Number of events; defaults to one of each sample or the whole file
    #[arg(long, value_parser = Trimmed(clap::value_parser!(u64)), help_heading = EVENTS)]
    count: Option<u64>,
    /// Events per second; defaults to as many as are confirmed
    #[arg(long, value_parser = Trimmed(clap::value_parser!(u32).range(1..=1_000_000)), help_heading = EVENTS)]
    rate: Option<u32>,
    /// Check the events instead of publishing them
    ///
    /// Many receivers parse the body and sign what `JSON.stringify` makes of it, instead of the raw body. This option
    /// lists the values that would change, such as 1.0 or integers of more than 15 digits, and fails if there are any.
    ///
    /// With --sources-file, --file has messages of sources instead: bodies for the first source, or objects with the fields
    /// exchange, routing_key, headers, properties and body. This option shows the event that each would become, and fails
    /// if one would be rejected.
    #[arg(long, help_heading = EVENTS)]
    check: bool,
    /// URL of the API, to publish over HTTP instead of to RabbitMQ
    ///
    /// Unlike other commands, this one does not read RECADERO_API_URL.
    // It has no variable: one that is set for `recadero endpoints` must not change where events go.
    #[arg(long = "api-url", visible_alias = "api", value_name = "URL")]
    #[arg(value_parser = flags::Unrepeated(flags::url), help_heading = HTTP)]
    api: Option<Url>,
    /// Token for the API: an admin token, or one of the workspace with the scope events:publish
    #[arg(long = "api-token", visible_alias = "token", value_name = "TOKEN")]
    #[arg(env = "RECADERO_API_TOKEN", hide_env_values = true, help_heading = HTTP)]
    token: Option<String>,
    #[command(flatten)]
    amqp: AmqpOptions,
    #[command(flatten)]
    sources: SourcesOptions,
    #[command(flatten)]
    rules: EventRuleOptions,
}

const EVENTS: &str = "Events";
const HTTP: &str = "HTTP";

/// Publishes the events, or only checks them.
pub fn run(options: Options) -> anyhow::Result<()> {
    if options.check {
        return run_check(&options);
    }
    let destination = match &options.api {
        Some(api) => Destination::api(api, ApiToken::required(options.token.as_deref())?)?,
        None => Destination::rabbitmq(options.amqp.check("publish")?),
    };
    super::block_on(async {
        let result = publish_all(&options, &destination).await;
        destination.close().await;
        result.map_err(|error| match error.downcast_ref() {
            Some(UnknownType(problem)) if options.event_type.is_some() => {
                UsageError { option: "type", problem: problem.clone() }.into()
            }
            _ => error,
        })
    })
}

fn run_check(options: &Options) -> anyhow::Result<()> {
    let sources = match options.sources.is_set("sources-file") {
        true => options.sources.check(&options.amqp.check("publish")?.topology)?,
        false => Sources::default(),
    };
    if sources.as_slice().is_empty() {
        return super::block_on(check::check(options));
    }
    let Some(file) = &options.file else {
        anyhow::bail!("there are no messages to try the sources on; name a file of samples with --file");
    };
    super::block_on(mapped::check(file, options.count, &sources, &options.rules.check()?))
}

async fn publish_all(options: &Options, destination: &Destination) -> anyhow::Result<()> {
    let mut source = Source::open(options).await?;
    let workspace = options.workspace.clone().unwrap_or_else(|| {
        eprintln!("publishing as the workspace {DEFAULT_WORKSPACE}; name another with --workspace");
        WorkspaceId::trusted(DEFAULT_WORKSPACE)
    });
    let mut pace = options.rate.map(|rate| {
        let batch_size = batch_size(rate);
        (batch_size, interval(Duration::from_secs_f64(batch_size as f64 / f64::from(rate))))
    });
    let mut progress = Progress::new(Clock::system());
    loop {
        let max_events = match &mut pace {
            None => BATCH_EVENTS_MAX,
            Some((batch_size, interval)) => {
                interval.tick().await;
                *batch_size
            }
        };
        let (events, end) = source.next_batch(max_events).await;
        let published = destination.publish(&workspace, events, &mut |count| progress.add(count)).await;
        if published.is_err() {
            progress.print("published and confirmed before the failure");
            return published;
        }
        if let Some(end) = end {
            progress.print(if end.is_ok() {
                "published and confirmed"
            } else {
                "published and confirmed before the failure"
            });
            return end;
        }
    }
}

fn batch_size(rate: u32) -> usize {
    usize::try_from(rate / BATCHES_PER_SECOND).unwrap_or(BATCH_EVENTS_MAX).clamp(1, BATCH_EVENTS_MAX)
}

/// The number of confirmed events, printed on stderr.
struct Progress {
    clock: Clock,
    started_at: Duration,
    printed_at: Duration,
    count: usize,
}

impl Progress {
    fn new(clock: Clock) -> Self {
        let now = clock.monotonic();
        Self { clock, started_at: now, printed_at: now, count: 0 }
    }

    fn add(&mut self, count: usize) {
        self.count += count;
        let now = self.clock.monotonic();
        if now - self.printed_at >= PROGRESS_INTERVAL {
            self.printed_at = now;
            self.print("so far");
        }
    }

    fn print(&self, state: &str) {
        let seconds = (self.clock.monotonic() - self.started_at).as_secs_f64();
        let rate = self.count as f64 / seconds.max(0.001);
        eprintln!("{} {state}, {rate:.0} per second", output::count(self.count, "event"));
    }
}
