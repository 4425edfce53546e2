//! The bare forwarder of `--limit`. It shows what RabbitMQ, HTTP and this machine can do without any guarantees.
//!
//! It consumes events from the queue, sends them over a fixed number of connections, and acknowledges the successful
//! ones in batches. It has no order, store, retries, signatures or log, so the difference to the service is the cost of
//! those. Like the service, it runs in its own process, and both are measured in the same way.
//!
//! It is as lean as possible, because a slow forwarder would make the service look better than it is. Each connection
//! is a single task without a pool, and the connections get events in turn.

use std::collections::BTreeSet;

use anyhow::{Context, anyhow, bail};
use bytes::Bytes;
use futures_util::StreamExt;
use http::header::{CONTENT_TYPE, HOST};
use http::{HeaderValue, Method, Request, StatusCode, Uri};
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use tokio::net::TcpStream;
use tokio::sync::mpsc;

use recadero_amqp::AmqpUrl;
use recadero_core::webhook::header_names::WEBHOOK_ID;

/// The default number of concurrent requests.
pub const CONCURRENCY: u16 = 256;

/// The number of unacknowledged events: those in progress and a few batches of acknowledgements.
const PREFETCH: u16 = 512;

/// The minimum size of a batch of acknowledgements while other events are in progress.
const ACK_BATCH: usize = 64;

/// Run the bare forwarder for `recadero bench --limit`
#[derive(clap::Args, Clone)]
pub struct Options {
    /// URL of RabbitMQ
    #[arg(long, env = "RECADERO_AMQP_URL", hide_env_values = true)]
    amqp_url: String,
    /// Queue to consume
    #[arg(long)]
    queue: String,
    /// Address of the receivers; an event's path is its number modulo --endpoints
    #[arg(long)]
    receivers: String,
    /// Number of endpoints
    #[arg(long)]
    endpoints: u64,
    /// Number of connections, each with one request at a time
    #[arg(long, default_value_t = CONCURRENCY, value_parser = clap::value_parser!(u16).range(1..=256))]
    at_once: u16,
}

/// Runs until the process is killed.
pub fn run(options: Options) -> anyhow::Result<()> {
    tokio::runtime::Builder::new_multi_thread().enable_all().build()?.block_on(forward(options))
}

async fn forward(options: Options) -> anyhow::Result<()> {
    let url: AmqpUrl = options.amqp_url.parse().map_err(|problem| anyhow!("--amqp-url {problem}"))?;
    let connection = recadero_amqp::connect(&url, "forwarder").await.context("cannot connect to RabbitMQ")?;
    let channel = connection.create_channel().await?;
    channel.basic_qos(PREFETCH, BasicQosOptions::default()).await?;
    let (delivered, tags) = mpsc::unbounded_channel();
    let mut connections = Vec::new();
    for _ in 0..options.at_once {
        // The prefetch limits the length of the queue.
        let (queue, events) = mpsc::unbounded_channel();
        let connection = ReceiverConnection::open(&options, delivered.clone()).await;
        let connection = connection.context("cannot connect to the receivers")?;
        tokio::spawn(async move {
            if let Err(error) = connection.run(events).await {
                eprintln!("recadero forwarder: {error:#}");
            }
        });
        connections.push(queue);
    }
    tokio::spawn(acknowledge(channel.clone(), tags));

    let consume = BasicConsumeOptions::default();
    let events = channel.basic_consume(options.queue.as_str().into(), "".into(), consume, FieldTable::default());
    let mut events = events.await?;
    for connection in connections.iter().cycle() {
        let event = events.next().await.context("RabbitMQ cancelled the consumer")??;
        connection.send(event).context("a connection to the receivers was closed")?;
    }
    bail!("--at-once must not be 0")
}

/// A connection to the receivers.
struct ReceiverConnection {
    stream: TcpStream,
    host: HeaderValue,
    paths: Vec<Uri>,
    /// Gets the delivery tags of delivered events.
    delivered: mpsc::UnboundedSender<u64>,
}

impl ReceiverConnection {
    async fn open(options: &Options, delivered: mpsc::UnboundedSender<u64>) -> anyhow::Result<Self> {
        let stream = TcpStream::connect(&options.receivers).await?;
        stream.set_nodelay(true)?;
        let paths = (0..options.endpoints).map(|endpoint| format!("/{endpoint}").parse()).collect::<Result<_, _>>()?;
        Ok(Self { stream, host: options.receivers.parse()?, paths, delivered })
    }

    /// Sends one event after the other. The connection runs in the same task, which avoids wake-ups between tasks.
    async fn run(self, events: mpsc::UnboundedReceiver<Delivery>) -> anyhow::Result<()> {
        let Self { stream, host, paths, delivered } = self;
        let (requests, connection) = handshake(TokioIo::new(stream)).await?;
        tokio::select! {
            biased;
            result = send_events(requests, &host, &paths, events, &delivered) => result,
            result = connection => Ok(result?),
        }
    }
}

async fn send_events(
    mut requests: SendRequest<Full<Bytes>>,
    host: &HeaderValue,
    paths: &[Uri],
    mut events: mpsc::UnboundedReceiver<Delivery>,
    delivered: &mpsc::UnboundedSender<u64>,
) -> anyhow::Result<()> {
    while let Some(event) = events.recv().await {
        // The publisher uses the event's number as its id.
        let id = event.properties.message_id().as_ref().context("event without an id")?.as_str();
        let path = usize::try_from(id.parse::<u64>()? % paths.len() as u64)?;
        let mut request = Request::new(Full::new(Bytes::from(event.data)));
        *request.method_mut() = Method::POST;
        *request.uri_mut() = paths[path].clone();
        let headers = request.headers_mut();
        headers.insert(HOST, host.clone());
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        headers.insert(WEBHOOK_ID, id.parse()?);
        requests.ready().await?;
        let mut response = requests.send_request(request).await?;
        if response.status() != StatusCode::OK {
            bail!("unexpected status {}", response.status());
        }
        while let Some(frame) = response.frame().await {
            frame?;
        }
        delivered.send(event.delivery_tag)?;
    }
    Ok(())
}

/// Acknowledges all events before the first one that is still in progress.
async fn acknowledge(channel: Channel, mut delivered: mpsc::UnboundedReceiver<u64>) {
    // `pending` has the delivered events that are not acknowledged yet.
    let (mut acknowledged, mut pending, mut tags) = (0, BTreeSet::new(), Vec::new());
    while delivered.recv_many(&mut tags, usize::from(PREFETCH)).await > 0 {
        pending.extend(tags.drain(..));
        let mut up_to = acknowledged;
        for tag in &pending {
            if *tag != up_to + 1 {
                break;
            }
            up_to = *tag;
        }
        let count = usize::try_from(up_to - acknowledged).unwrap_or(usize::MAX);
        let is_all = count == pending.len();
        if count >= ACK_BATCH || is_all && count > 0 {
            if let Err(error) = channel.basic_ack(up_to, BasicAckOptions { multiple: true }).await {
                eprintln!("recadero forwarder: {error:#}");
                return;
            }
            acknowledged = up_to;
            pending = pending.split_off(&(up_to + 1));
        }
    }
}
