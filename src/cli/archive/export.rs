//! `recadero archive export`: writes the records of a period as NDJSON.

use std::io::{self, BufWriter, Write};

use recadero_api::history::attempts::AttemptView;
use recadero_archive::{Error, Exported, Selection};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::{Clock, millis, rfc3339};
use serde_json::{Value, json};

use crate::cli::block_on;
use crate::cli::progress::Progress;
use crate::config::StoredDataOptions;
use crate::input::flags;

const EXAMPLES: &str = "\
Examples:
  recadero archive export --since 24h > last-day.ndjson
  recadero archive export --since yesterday --until today --no-payloads > usage.ndjson
  recadero archive export --since 2026-01-27 --until 2026-01-28 --workspace acme | gzip > acme.ndjson.gz";

/// Write the events and attempts of a period as NDJSON
///
/// Writes one JSON object per line to stdout, decrypted and without what was erased. Its `kind` is event, attempt, drop or
/// gap. The lines are not in the order of their times.
///
/// Use the variables of the service for Redis, the keys and the archive. Reading the storage is enough.
///
/// An `event` has `workspace`, `event_id`, `event_type`, `received_at` and `payload`. It has one line, however many
/// endpoints get it. The payload loses its line breaks, and is null if the workspace keeps no payloads.
///
/// An `attempt` has `workspace`, `endpoint`, and these fields of the API's attempts: `event_id`, `event_type`,
/// `sequence`, `attempt`, `at`, `duration_ms`, `outcome`, `status`, `reason`, `response_excerpt`, `response_headers`,
/// `detail`, `reconnected`, `dns_ms`, `tcp_ms`, `tls_ms`, `next_attempt_at`, `consequence`, `resend`, `test`, `batch`,
/// `batch_events` and `split`. A skipped event is exported as an attempt.
///
/// A `drop` has `workspace`, `endpoint`, `event_id`, `event_type`, `sequence`, `reason` and `at`.
///
/// A `gap` says that records are missing, for example those of a damaged file. It has `partition`, `since`, `until` and
/// `records`, which is their number or null. If you export with an empty Redis, the time before a partition's oldest
/// file is a gap.
///
/// The status is 1 for a damaged file. It is also 1 if a missing file may hold records that you asked for, until you
/// accept its loss. Other gaps do not change the status. The progress on stderr names the time after which records may
/// not have reached the archive yet.
#[derive(clap::Args, Clone)]
#[command(after_help = EXAMPLES)]
pub struct Options {
    /// Only what happened at or after this time: 2026-01-27T08:00:00Z, a day in UTC, or an age such as 24h
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    since: Option<u64>,
    /// Only what happened before this time
    #[arg(long, value_name = "TIME", value_parser = flags::time)]
    until: Option<u64>,
    /// Only this workspace
    #[arg(long, value_name = "ID", value_parser = parse_workspace)]
    workspace: Option<WorkspaceId>,
    /// Leave out what customers and receivers have written: `payload`, `response_excerpt` and `response_headers`
    #[arg(long)]
    no_payloads: bool,
    #[command(flatten)]
    data: StoredDataOptions,
}

fn parse_workspace(text: &str) -> Result<WorkspaceId, &'static str> {
    WorkspaceId::parse(text.trim()).ok_or("is not the id of a workspace")
}

/// What was written so far.
#[derive(Default)]
struct Totals {
    events: u64,
    attempts: u64,
    drops: u64,
    gaps: u64,
    partitions: u16,
    /// The time from which records may still wait in Redis.
    until_ms: Option<u64>,
}

impl Totals {
    fn text(&self) -> String {
        format!("{} events, {} attempts and {} drops", self.events, self.attempts, self.drops)
    }
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let period = options.since.unwrap_or(0)..options.until.unwrap_or(u64::MAX);
    flags::check_period(options.since, options.until)?;
    let selection = Selection { period, workspace: options.workspace };
    block_on(async {
        let (archive, settings, policy) = super::open(&options.data).await?;
        let retained_ms =
            Clock::system().unix_ms().saturating_sub(millis(policy.archive.unwrap_or_default().retention));
        if options.since.is_some_and(|since_ms| since_ms < retained_ms) {
            eprintln!("RECADERO_ARCHIVE_RETENTION leaves out what happened before {}", rfc3339(retained_ms));
        }
        let mut output = BufWriter::with_capacity(1 << 16, io::stdout());
        let mut totals = Totals::default();
        let progress = Progress::default();
        let mut sink = |record: Exported<'_>| {
            progress.report(|| {
                format!("{} so far; {} of {} partitions", totals.text(), totals.partitions, settings.partitions)
            });
            write_record(&mut output, record, !options.no_payloads, &mut totals)
        };
        let exported = archive.export(&selection, &mut sink).await;
        match exported.and_then(|()| Ok(output.flush()?)) {
            // The reader has enough, as `head` has.
            Err(Error::Io(error)) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
            result => result?,
        }
        eprintln!("exported {}", totals.text());
        if let Some(until_ms) = totals.until_ms.filter(|until_ms| *until_ms < selection.period.end) {
            eprintln!("some records from {} on have not reached the archive yet", rfc3339(until_ms));
        }
        if totals.gaps > 0 {
            eprintln!("records are missing in this period; see the lines of the kind \"gap\"");
        }
        Ok(())
    })
}

fn write_record(
    output: &mut impl Write,
    record: Exported<'_>,
    with_payloads: bool,
    totals: &mut Totals,
) -> io::Result<()> {
    let line = match record {
        Exported::Event { workspace, event } => {
            totals.events += 1;
            let head = json!({
                "kind": "event",
                "workspace": workspace,
                "event_id": event.id,
                "event_type": event.event_type,
                "received_at": rfc3339(event.at_ms),
            });
            if with_payloads {
                return write_with_payload(output, &head, &event.body);
            }
            head
        }
        Exported::Attempt { workspace, endpoint, attempt } => {
            totals.attempts += 1;
            let mut line = json!({"kind": "attempt", "workspace": workspace, "endpoint": endpoint});
            if let (Value::Object(line), Value::Object(fields)) = (&mut line, json!(AttemptView::stored(attempt))) {
                // It depends on settings that the command does not know.
                line.extend(fields.into_iter().filter(|(name, _)| name != "explanation"));
                if !with_payloads {
                    // A response can repeat the payload.
                    line.retain(|name, _| name != "response_excerpt" && name != "response_headers");
                }
            }
            line
        }
        Exported::Drop { workspace, endpoint, event } => {
            totals.drops += 1;
            json!({
                "kind": "drop",
                "workspace": workspace,
                "endpoint": endpoint,
                "event_id": event.id,
                "event_type": event.event_type,
                "sequence": event.seq,
                "reason": event.state.reason(),
                "at": rfc3339(event.at_ms),
            })
        }
        Exported::Gap { partition, gap } => {
            totals.gaps += 1;
            json!({
                "kind": "gap",
                "partition": partition.0,
                "since": rfc3339(gap.since_ms),
                "until": rfc3339(gap.until_ms),
                "records": (gap.records > 0).then_some(gap.records),
            })
        }
        Exported::PartitionDone { waiting_since_ms } => {
            totals.partitions += 1;
            totals.until_ms = totals.until_ms.into_iter().chain(waiting_since_ms).min();
            return Ok(());
        }
    };
    writeln!(output, "{line}")
}

/// Writes an object with the further field `payload`. The payload stays as it is, apart from line breaks, which JSON only
/// allows between its values.
fn write_with_payload(output: &mut impl Write, head: &Value, payload: &[u8]) -> io::Result<()> {
    let head = head.to_string();
    write!(output, "{},\"payload\":", head.strip_suffix('}').unwrap_or(&head))?;
    if payload.is_empty() {
        output.write_all(b"null")?;
    }
    for part in payload.split(|byte| matches!(byte, b'\n' | b'\r')) {
        output.write_all(part)?;
    }
    output.write_all(b"}\n")
}
