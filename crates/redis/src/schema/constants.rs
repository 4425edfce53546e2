//! The values that scripts share with Rust. A script requests them with `--@constants <NAME> …`.

use recadero_core::attempts::batch::{BATCH_ID_PREFIX, CEILING_MS, SPLITS_MAX};
use recadero_core::attempts::health::outage::{CLOSE_MS, TRIAL_WAIT_MS, TRIAL_WAIT_MS_MAX};
use recadero_core::attempts::health::{LANES_PER_SECOND, RECOVERY_TIME_MAX};
use recadero_core::attempts::quota::TOKEN_FAILURE_INTERVAL_MS;
use recadero_core::leases::clock_steps::{CLOCK_TOLERANCE_MS, EXPIRY_SUSPENSION_MS};
use recadero_core::memory_pressure::behind::BEHIND_ROWS;
use recadero_core::memory_pressure::borrowing::{BORROW_FACTOR, SLACK_BYTES_MAX, SLACK_EVENTS_MAX, SLACK_PARTS};
use recadero_core::memory_pressure::history::ROWS_FLOOR;
use recadero_core::process::clock::{HOUR_MS, millis};
use recadero_core::reporting::backlog_warnings::{FULL_WARNING_DELAY_MS, REMINDER_AFTER_MS, REMINDER_INTERVAL_MS};
use recadero_core::reporting::delay_warnings::{DELAY_LOOK_MS, DELAY_LOOK_MS_MAX, LATE_AFTER_MS, LONG_DELAY_MS};
use recadero_core::reporting::drop_warnings::{DROP_WARNING_INTERVAL_MS, EXPIRY_WARNING_MS_MAX};
use recadero_core::reporting::loss::{LOSS_PAUSE_MS, SHOWN_FOR_MS};
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::reporting::progress::{PROGRESS_AFTER_MS, PROGRESS_EVENTS_MIN, PROGRESS_PERIOD_MS};
use recadero_core::reporting::swallowed::RESEND_IN_DOUBT_MS;
use recadero_core::settings::found_pace::{
    AFTER_PAUSE_MS, IDLE_MS_MAX, PROVOKED_WAIT_MS_MAX, SMALLEST_STEP_DIVISOR, STEP_MS_MAX, THROTTLING_WINDOW_MS,
};
use recadero_core::settings::pace::{FULL_PACE, PAUSE_MS, Ramp, STEADY_MS, STEADY_MS_MAX};
use recadero_core::store::append::WAIT_KEPT_FROM_MS;
use recadero_core::store::audit::{AUDIT_AGE_MAX, AUDIT_ENTRIES_MAX, AUDIT_NUMBERS_PER_MS, AUDIT_READS_MAX};
use recadero_core::store::condition_counts::EXCLUDED_CATEGORIES_MAX;
use recadero_core::store::identity::UNKNOWN_IDENTITY;
use recadero_core::store::journal::spill;
use recadero_core::store::journal::{ERASURES_BYTES_MAX, ERASURES_REFUSED_MS_MAX, Erased, POSITIONS_PER_MS};
use recadero_core::store::lease::POSTPONEMENT_MAX;
use recadero_core::store::moves::MOVE_STEP_BYTES;
use recadero_core::store::outbox::{DROP_NOTICE_PERIOD_MS, NOTICE_LEASE, NOTICE_PAUSE_MAX, OUTBOX_ENTRIES_SUPPRESS};
use recadero_core::store::records::TEST_ROWS;
use recadero_core::store::records::{DURATION_BUCKETS_MS, STATS_HOURS};
use recadero_core::store::restore::RESTORE_STEP_BYTES;

use super::texts::{
    ABSENT, DropText, EndedGenerationText, FailureText, GenerationListText, GenerationText, MetadataText,
    NumberedRowText, RetentionText, RowText,
};
use super::{AttemptRecord, HourRecord, SEEN_SETS};
use crate::encoding::record::{Field, field_size, size};
use crate::encoding::text_record::lua_string;

/// The hash of a partition is named by its kind.
pub const PARTITION_KIND: &str = "partition";
/// The name of a workspace's hash begins with this and a colon. The same applies to endpoints and to the queues of lanes.
pub const WORKSPACE_KIND: &str = "workspace";
pub const ENDPOINT_KIND: &str = "endpoint";
pub const QUEUE_KIND: &str = "queue";

/// In a list, an event is its metadata and its body. See `lanes/event_list.lua`.
pub const ELEMENTS_PER_EVENT: u8 = 2;

/// A value of `is_disabled` in the result of a commit.
pub const DISABLED_EXHAUSTED: u8 = 2;
/// A value of `is_dropped` in it.
pub const KEPT_EXCUSED: u8 = 2;
/// The same if our pace has provoked its 429.
pub const KEPT_PROVOKED: u8 = 3;

/// Fields of a partition's hash, for the gauges.
pub const WAITING_EVENTS_FIELD: &str = "waiting_events";
pub const SUPPRESSED_NOTICES_FIELD: &str = "suppressed_notices";
/// The field of a partition's hash with the report on its memory, as JSON.
pub const MEMORY_REPORT_FIELD: &str = "memory";
/// The fields that count the backlog of inactive endpoints begin with this. The status follows: `disabled` or `paused`.
pub const INACTIVE_BACKLOG_PREFIX: &str = "held_";
/// The fields of a workspace's hash that store URLs and addresses for notices begin with this. The name of the channel follows.
pub const RECIPIENTS_PREFIX: &str = "notices_";

/// The kind with which the warning `behind` is stored. A release that does not know a warning's reason takes it for one about
/// the quota, but it leaves an unknown kind to a process that knows it.
pub const BEHIND_WARNING_KIND: &str = "endpoint.warning.behind";

/// The fields of a workspace's hash that name the endpoint with an external id begin with this. The external id follows.
pub const EXTERNAL_ID_PREFIX: &str = "external_id:";

/// The word of an event's metadata that has its original number begins with this.
pub const ORIGINAL_SEQ_PREFIX: &str = "o";
/// The word of a resent event's metadata that says when it was first received begins with this.
pub const RECEIVED_PREFIX: &str = "r";
/// Begins the word of a resent event's metadata with the record `former_drop`.
pub const FORMER_DROP_PREFIX: &str = "d";
/// Begins the word of an event's metadata with its wait in RabbitMQ, in milliseconds.
pub const WAITED_PREFIX: &str = "w";
/// In a journal, this word follows a drop if later copies of the event are recorded.
pub const RECORDS_COPIES_MARK: &str = "copies";
/// In the list `drops`, this follows the record of a resent copy.
pub const RESENT_DROP_SUFFIX: &str = " resent";
/// The word of a row that has the consequence of its attempt begins with this.
pub const CONSEQUENCE_PREFIX: &str = "then=";

/// A journal expires if no process with an archive looks at it for this long, as when the archive was turned off.
const JOURNAL_TTL_MS: u64 = 7 * 24 * HOUR_MS;

/// With this many endpoints, the routing of a workspace is not rewritten for each new one.
const REWRITTEN_ROUTES_MAX: usize = 100;
/// It is rewritten when the routes that were added since have this size.
const ADDED_ROUTES_BYTES_MAX: usize = 16 << 10;

/// The fields of the hash `meta` that register processes begin with this.
pub const PROCESS_PREFIX: &str = "process:";

/// The version of a routing that was never changed.
pub const FIRST_ROUTING_VERSION: u64 = 1;

/// The type of counts and positions in the arguments of a call.
pub type Count = u16;

/// The values of a lane's `state` that Rust writes. [`lua_constants`] has all.
pub const IDLE: u8 = 0;
pub const READY: u8 = 1;
pub const WAITING: u8 = 3;
pub const HELD: u8 = 4;

/// The values of a lane's `pool`.
pub const HEALTHY: u8 = 0;
pub const SUSPECT: u8 = 1;

/// The positions in the `counters` of an hour: first one for each duration bucket, then these.
pub const FAILED_COUNTER: usize = DURATION_BUCKETS_MS.len() + 1;
pub const DROPPED_COUNTER: usize = FAILED_COUNTER + 1;
pub const COUNTERS: usize = DROPPED_COUNTER + 1;

/// The `flags` of the record `summary`. The first is always set, and tells it from a row that is text.
pub const SUMMARY_PACKED: u8 = 128;
pub const SUMMARY_RESENT: u8 = 1;
/// The id of the event is a UUID in lower case, and is stored as its 16 bytes.
pub const SUMMARY_UUID: u8 = 2;
/// The record `summary_batch` follows.
pub const SUMMARY_BATCH: u8 = 4;

/// The letters in the reply of `append`. See `AppendOutcome`.
pub const APPEND_STORED: u8 = b's';
pub const APPEND_PARTIAL: u8 = b'p';
pub const APPEND_DUPLICATE: u8 = b'd';
pub const APPEND_CONFLICT: u8 = b'c';
pub const APPEND_UNMATCHED: u8 = b'u';
pub const APPEND_WORKSPACE_DELETED: u8 = b'w';
pub const APPEND_OUTDATED: u8 = b'o';

/// The replies of a script to a call for all lanes of an endpoint that it cannot work on.
pub const ENDPOINT_MISSING: &str = "MISSING";
pub const LANES_CHANGED: &str = "CHANGED";

/// All constants, with their values as Lua literals.
pub fn lua_constants() -> Vec<(&'static str, String)> {
    [rules(), footprint(), stored_values(), names(), key_types(), patterns()].concat()
}

/// The keys of each kind of thing, as lists of their names and what `TYPE` returns for them.
fn key_types() -> Vec<(&'static str, String)> {
    let list = |keys: &[(&str, &str, &str)]| {
        let entry = |(name, kind, _): &(&str, &str, &str)| match *kind {
            "sorted set" => format!("{{'{name}', 'zset'}}"),
            "counter" => format!("{{'{name}', 'string'}}"),
            kind => format!("{{'{name}', '{kind}'}}"),
        };
        format!("{{{}}}", keys.iter().map(entry).collect::<Vec<_>>().join(", "))
    };
    vec![
        ("PARTITION_KEY_TYPES", list(super::PARTITION_KEYS)),
        ("WORKSPACE_KEY_TYPES", list(super::WORKSPACE_KEYS)),
        ("ENDPOINT_KEY_TYPES", list(super::ENDPOINT_KEYS)),
        ("LANE_KEY_TYPES", list(super::LANE_KEYS)),
    ]
}

/// The rules that the memory store also follows.
fn rules() -> Vec<(&'static str, String)> {
    vec![
        ("AUDIT_AGE_MS", millis(AUDIT_AGE_MAX).to_string()),
        ("AUDIT_ENTRIES_MAX", AUDIT_ENTRIES_MAX.to_string()),
        ("AUDIT_NUMBERS_PER_MS", AUDIT_NUMBERS_PER_MS.to_string()),
        ("AUDIT_READS_MAX", AUDIT_READS_MAX.to_string()),
        ("BEHIND_ROWS", BEHIND_ROWS.to_string()),
        ("SLACK_PARTS", SLACK_PARTS.to_string()),
        ("SLACK_EVENTS_MAX", SLACK_EVENTS_MAX.to_string()),
        ("SLACK_BYTES_MAX", SLACK_BYTES_MAX.to_string()),
        ("BORROW_FACTOR", BORROW_FACTOR.to_string()),
        ("BEHIND_WARNING_KIND", lua_string(BEHIND_WARNING_KIND)),
        ("FULL_WARNING_DELAY_MS", FULL_WARNING_DELAY_MS.to_string()),
        ("SHOWN_FOR_MS", SHOWN_FOR_MS.to_string()),
        ("RESEND_IN_DOUBT_MS", RESEND_IN_DOUBT_MS.to_string()),
        ("TEST_ROWS", TEST_ROWS.to_string()),
        ("LATE_AFTER_MS", LATE_AFTER_MS.to_string()),
        ("DELAY_LOOK_MS", DELAY_LOOK_MS.to_string()),
        ("DELAY_LOOK_MS_MAX", DELAY_LOOK_MS_MAX.to_string()),
        ("LONG_DELAY_MS", LONG_DELAY_MS.to_string()),
        ("PROGRESS_AFTER_MS", PROGRESS_AFTER_MS.to_string()),
        ("PROGRESS_EVENTS_MIN", PROGRESS_EVENTS_MIN.to_string()),
        ("PROGRESS_PERIOD_MS", PROGRESS_PERIOD_MS.to_string()),
        ("LOSS_PAUSE_MS", LOSS_PAUSE_MS.to_string()),
        ("CEILING_MS", CEILING_MS.to_string()),
        ("CLOSE_MS", CLOSE_MS.to_string()),
        ("CLOCK_TOLERANCE_MS", CLOCK_TOLERANCE_MS.to_string()),
        ("EXPIRY_SUSPENSION_MS", EXPIRY_SUSPENSION_MS.to_string()),
        ("NOTICE_LEASE_MS", millis(NOTICE_LEASE).to_string()),
        ("NOTICE_PAUSE_MS_MAX", millis(NOTICE_PAUSE_MAX).to_string()),
        ("DROP_NOTICE_PERIOD_MS", DROP_NOTICE_PERIOD_MS.to_string()),
        ("DROP_WARNING_INTERVAL_MS", DROP_WARNING_INTERVAL_MS.to_string()),
        ("EXPIRY_WARNING_MS_MAX", EXPIRY_WARNING_MS_MAX.to_string()),
        ("REMINDER_AFTER_MS", REMINDER_AFTER_MS.to_string()),
        ("REMINDER_INTERVAL_MS", REMINDER_INTERVAL_MS.to_string()),
        ("SPILL_STEP_EVENTS", spill::STEP.events.to_string()),
        ("SPILL_STEP_BYTES", spill::STEP.bytes.to_string()),
        ("SPILL_DISCARDS_MAX", spill::DISCARDS_MAX.to_string()),
        ("ERASURES_BYTES_MAX", ERASURES_BYTES_MAX.to_string()),
        ("ERASURES_REFUSED_MS_MAX", ERASURES_REFUSED_MS_MAX.to_string()),
        ("POSITIONS_PER_MS", POSITIONS_PER_MS.to_string()),
        ("FULL_PACE", FULL_PACE.to_string()),
        ("HOUR_MS", HOUR_MS.to_string()),
        ("LANES_PER_SECOND", LANES_PER_SECOND.to_string()),
        ("MOVE_STEP_BYTES", MOVE_STEP_BYTES.to_string()),
        ("OUTBOX_ENTRIES_SUPPRESS", OUTBOX_ENTRIES_SUPPRESS.to_string()),
        ("PAUSE_MS", PAUSE_MS.to_string()),
        ("RECOVERY_MS_MAX", millis(RECOVERY_TIME_MAX).to_string()),
        ("RESTORE_STEP_BYTES", RESTORE_STEP_BYTES.to_string()),
        ("ROWS_FLOOR", ROWS_FLOOR.to_string()),
        ("SPLITS_MAX", SPLITS_MAX.to_string()),
        ("EXCLUDED_CATEGORIES_MAX", EXCLUDED_CATEGORIES_MAX.to_string()),
        ("STATS_HOURS", STATS_HOURS.to_string()),
        ("THROTTLING_WINDOW_MS", THROTTLING_WINDOW_MS.to_string()),
        ("FIRST_PER_MINUTE", Ramp::FIRST_PER_MINUTE.to_string()),
        ("PACE_STEP_MS_MAX", STEP_MS_MAX.to_string()),
        ("PROVOKED_WAIT_MS_MAX", PROVOKED_WAIT_MS_MAX.to_string()),
        ("SMALLEST_STEP_DIVISOR", SMALLEST_STEP_DIVISOR.to_string()),
        ("AFTER_PAUSE_MS", AFTER_PAUSE_MS.to_string()),
        ("PACE_IDLE_MS_MAX", IDLE_MS_MAX.to_string()),
        ("STEADY_MS", STEADY_MS.to_string()),
        ("STEADY_MS_MAX", STEADY_MS_MAX.to_string()),
        ("TOKEN_FAILURE_INTERVAL_MS", TOKEN_FAILURE_INTERVAL_MS.to_string()),
        ("TRIAL_WAIT_MS", TRIAL_WAIT_MS.to_string()),
        ("TRIAL_WAIT_MS_MAX", TRIAL_WAIT_MS_MAX.to_string()),
    ]
}

/// How the memory of an endpoint is estimated.
fn footprint() -> Vec<(&'static str, String)> {
    let values = [
        ("EVENT_BYTES", 500),
        ("ROW_BYTES", 250),
        ("SUMMARY_BYTES", 50),
        ("ENTRY_BYTES", 100),
        ("EVENTS_PER_SAMPLE", 16),
        ("SAMPLES_FOR_EVICTION", 8),
        // Redis walks through a list to each sample. In a long list, samples therefore stay this close to its ends.
        ("SAMPLE_DEPTH_MAX", 50_000),
    ];
    values.map(|(name, value)| (name, value.to_string())).into()
}

/// The values and sizes of fields.
fn stored_values() -> Vec<(&'static str, String)> {
    vec![
        // The values of a lane's `state`.
        ("IDLE", IDLE.to_string()),
        ("POSTPONEMENT_MS_MAX", millis(POSTPONEMENT_MAX).to_string()),
        ("READY", READY.to_string()),
        ("LEASED", 2.to_string()),
        ("WAITING", WAITING.to_string()),
        ("HELD", HELD.to_string()),
        // Waits until the token of its next attempt is valid.
        ("WAITING_WITH_TOKEN", 5.to_string()),
        // Leased, and events of the lane were erased since. The worker may have read them, so it does not continue with
        // the next one.
        ("LEASED_BEFORE_ERASURE", 6.to_string()),
        ("HEALTHY", HEALTHY.to_string()),
        ("SUSPECT", SUSPECT.to_string()),
        // The value of a lane's `is_tried` if the next attempt does not wait until the retry is due.
        ("RETRIED_EARLY", 2.to_string()),
        // Its value if the head waits to make the same attempt again.
        ("REPEATED", 3.to_string()),
        ("KEPT_EXCUSED", KEPT_EXCUSED.to_string()),
        ("KEPT_PROVOKED", KEPT_PROVOKED.to_string()),
        ("DISABLED_EXHAUSTED", DISABLED_EXHAUSTED.to_string()),
        ("ELEMENTS_PER_EVENT", ELEMENTS_PER_EVENT.to_string()),
        ("ATTEMPT_BYTES", size::<AttemptRecord>().to_string()),
        ("TOKEN_BYTES", field_size::<AttemptRecord>("token").to_string()),
        // The record `hour` is a sequence of numbers of one type: the hour and its counters.
        ("HOUR_FIELD_BYTES", field_size::<HourRecord>("hour").to_string()),
        ("HOUR_FIELD_FORMAT", lua_string(&format!(">{}", u32::FORMAT))),
        ("COUNT_FORMAT", lua_string(&format!(">{}", Count::FORMAT))),
        ("FIRST_ROUTING_VERSION", lua_string(&FIRST_ROUTING_VERSION.to_string())),
        ("REWRITTEN_ROUTES_MAX", REWRITTEN_ROUTES_MAX.to_string()),
        ("ADDED_ROUTES_BYTES_MAX", ADDED_ROUTES_BYTES_MAX.to_string()),
        ("COUNTERS", COUNTERS.to_string()),
        ("FAILED_COUNTER", FAILED_COUNTER.to_string()),
        ("DROPPED_COUNTER", DROPPED_COUNTER.to_string()),
        ("JOURNAL_TTL_MS", JOURNAL_TTL_MS.to_string()),
        ("SEEN_SETS", SEEN_SETS.to_string()),
        ("SUMMARY_PACKED", SUMMARY_PACKED.to_string()),
        ("SUMMARY_RESENT", SUMMARY_RESENT.to_string()),
        ("SUMMARY_UUID", SUMMARY_UUID.to_string()),
        ("SUMMARY_BATCH", SUMMARY_BATCH.to_string()),
        ("ABSENT", lua_string(ABSENT)),
    ]
}

/// The names of keys, fields, channels and outcomes.
fn names() -> Vec<(&'static str, String)> {
    let list = |channels: &[Channel]| {
        let names: Vec<_> = channels.iter().map(|channel| lua_string(channel.as_str())).collect();
        format!("{{{}}}", names.join(", "))
    };
    let letter = |letter: u8| lua_string(&char::from(letter).to_string());
    vec![
        ("PARTITION_KIND", lua_string(PARTITION_KIND)),
        ("WORKSPACE_PREFIX", lua_string(&format!("{WORKSPACE_KIND}:"))),
        ("ENDPOINT_PREFIX", lua_string(&format!("{ENDPOINT_KIND}:"))),
        ("QUEUE_PREFIX", lua_string(&format!("{QUEUE_KIND}:"))),
        ("WAITING_EVENTS_FIELD", lua_string(WAITING_EVENTS_FIELD)),
        ("SUPPRESSED_NOTICES_FIELD", lua_string(SUPPRESSED_NOTICES_FIELD)),
        ("MEMORY_REPORT_FIELD", lua_string(MEMORY_REPORT_FIELD)),
        ("INACTIVE_BACKLOG_PREFIX", lua_string(INACTIVE_BACKLOG_PREFIX)),
        ("CONFIRMATION_KIND", lua_string(NoticeKind::Confirmation.as_str())),
        ("RECIPIENTS_PREFIX", lua_string(RECIPIENTS_PREFIX)),
        ("EXTERNAL_ID_PREFIX", lua_string(EXTERNAL_ID_PREFIX)),
        ("FORMER_DROP_PREFIX", lua_string(FORMER_DROP_PREFIX)),
        ("ORIGINAL_SEQ_PREFIX", lua_string(ORIGINAL_SEQ_PREFIX)),
        ("WAITED_PREFIX", lua_string(WAITED_PREFIX)),
        ("WAIT_KEPT_FROM_MS", WAIT_KEPT_FROM_MS.to_string()),
        ("RECEIVED_PREFIX", lua_string(RECEIVED_PREFIX)),
        ("RESENT_DROP_SUFFIX", lua_string(RESENT_DROP_SUFFIX)),
        ("RECORDS_COPIES_MARK", lua_string(RECORDS_COPIES_MARK)),
        ("CONSEQUENCE_PREFIX", lua_string(CONSEQUENCE_PREFIX)),
        ("ERASED_WORKSPACE", lua_string(&serde_json::json!(Erased::Workspace).to_string())),
        ("PROCESS_PREFIX", lua_string(PROCESS_PREFIX)),
        ("UNKNOWN_IDENTITY", lua_string(&UNKNOWN_IDENTITY.to_string())),
        ("CHANNELS", list(&Channel::ALL)),
        ("PEOPLE_CHANNELS", list(&Channel::TO_OWNER)),
        ("AMQP_CHANNEL", lua_string(Channel::Amqp.as_str())),
        ("MAIL_CHANNEL", lua_string(Channel::Mail.as_str())),
        ("ENDPOINT_MISSING", lua_string(ENDPOINT_MISSING)),
        ("LANES_CHANGED", lua_string(LANES_CHANGED)),
        ("APPEND_STORED", letter(APPEND_STORED)),
        ("APPEND_PARTIAL", letter(APPEND_PARTIAL)),
        ("APPEND_DUPLICATE", letter(APPEND_DUPLICATE)),
        ("APPEND_CONFLICT", letter(APPEND_CONFLICT)),
        ("APPEND_UNMATCHED", letter(APPEND_UNMATCHED)),
        ("APPEND_WORKSPACE_DELETED", letter(APPEND_WORKSPACE_DELETED)),
        ("APPEND_OUTDATED", letter(APPEND_OUTDATED)),
    ]
}

/// Patterns and formats of text records. `<RECORD>_<FIELD>` is a pattern that captures this field.
fn patterns() -> Vec<(&'static str, String)> {
    let (metadata, row, drop) = (MetadataText::FORMAT, RowText::FORMAT, DropText::FORMAT);
    let number = NumberedRowText::FORMAT.before("row");
    // A row may have a number, and has no times until it is logged. So any numbers can be in front of its outcome.
    let before_contact = row.before("contact").replacen(&row.before("outcome"), "[%d ]+", 1);
    let before_id = row.before("event_id").replacen(&row.before("outcome"), "[%d ]+%a", 1);
    let half_id = "%x".repeat(8);
    let patterns = [
        ("METADATA_SEQ", format!("^{}", metadata.capture("seq"))),
        ("METADATA_BODY_ID", format!("^{}", metadata.capture("body_id"))),
        ("METADATA_BYTES_AND_RESENT", format!("^{} (%d+)", metadata.capture("bytes"))),
        ("METADATA_FROM_BYTES", format!("^{}(.*)$", metadata.before("bytes"))),
        ("RETENTION_DELETES_PAYLOADS", format!("^{}", RetentionText::FORMAT.capture("deletes_payloads"))),
        ("DROP_SEQ", format!("^{}", drop.capture("seq"))),
        ("DROP_DROPPED_MS", format!("^{}", drop.capture("dropped_ms"))),
        ("FAILURE_ENDPOINT", format!("^{}", FailureText::FORMAT.capture("endpoint"))),
        ("ROW_SEQ", format!("^{}", row.capture("seq"))),
        ("ROW_ENDED_MS", format!("^{}", row.capture("ended_ms"))),
        ("ROW_DURATION_MS", format!("^{}", row.capture("duration_ms"))),
        // Captures all fields, and the rest of their line.
        ("ROW_FIELDS", format!("^{}([^\n]*)", row.capture_all())),
        // Captures the halves of a batch's id and its number of events, from that rest.
        ("BATCH_WORD", format!("^ {BATCH_ID_PREFIX}({half_id})({half_id}):(%d+)$")),
        ("ROW_BATCH_EVENTS", format!("^{before_id}%S+ {BATCH_ID_PREFIX}%x+:(%d+)")),
        ("SKIPPED_ROW", format!("^{}skipped", row.before("outcome"))),
        ("TEST_ROW", format!("^{}0 ", row.before("seq"))),
        ("FAILED_ROW", format!("^{}failed", row.before("outcome"))),
        ("NUMBERED_ROW_SEQ", format!("^{number}{}", row.capture("seq"))),
        ("NUMBERED_ROW_ENDED_MS", format!("^{number}{}", row.capture("ended_ms"))),
        ("ROW_CONTACT", format!("^{before_contact}(%S+)")),
        // Captures the summary on both sides of the contact.
        ("ROW_AROUND_CONTACT", format!("^({before_contact})%S+([^\n]*).*$")),
        ("GENERATION_LIST_PATTERN", format!("^{}$", GenerationListText::FORMAT.capture_all())),
        ("GENERATION_LIST_FORMAT", GenerationListText::FORMAT.lua_format()),
        ("GENERATION_PATTERN", GenerationText::FORMAT.capture_all()),
        ("GENERATION_FORMAT", GenerationText::FORMAT.lua_format()),
        ("ENDED_GENERATION_FORMAT", EndedGenerationText::FORMAT.lua_format()),
    ];
    patterns.into_iter().map(|(name, pattern)| (name, lua_string(&pattern))).collect()
}
