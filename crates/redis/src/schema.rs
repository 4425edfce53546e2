//! What the store keeps in Redis: keys, records and constants.
//!
//! A record is a sequence of fields, as Lua's `struct.pack` writes them in big-endian order. Its declaration gives it a
//! Rust type with a codec, and three Lua functions: `read_<name>(packed, position)` returns a table with the fields and the
//! position behind the record. `pack_<name>(table)` is the inverse, and `make_<name>(field, …)` does the same without a
//! table. A script requests them with `--@records <name>`. One that runs for each event reads and changes single fields
//! instead, as `scripts/inline.rs` describes. [`texts`] has the records that are stored as text.
//! They have the same functions, without positions. [`constants`] has the values that scripts share with Rust.
//!
//! A later release may add fields to the end of a record that is stored by itself: `endpoint`, `lane`, `health`,
//! `batch_size`, `dropped_list` and `loss`. Fields that a stored record lacks read as zeros, and scripts write back those that they do not know.
//! Records within other records never grow.
//!
//! The keys of a kind of thing are listed with their types and contents below. A script requests those that it needs with
//! `--@keys <kind> <name> …`, and finds them in the fields of the same name.
//!
//! Not declared here:
//!
//! - Keys that scripts do not request by name, such as `meta` and ephemeral keys. `keys` has them.
//! - Most names of hash fields, and the names of keys in plain commands. They are written where they are used.
//! - Values that are JSON or encrypted. Their Rust types and `encryption` define them.
//! - Texts that only one Lua file reads and writes: partial events, and the counted backlog of an inactive
//!   endpoint.
//!
//! # Why a lane is a list and one packed record
//!
//! Delivered events are trimmed in groups, so a delivery only changes a counter. Redis walks through a list to reach a
//! position, so a scan computes its position from the events' numbers, and reads many events for each walk. The
//! alternatives cost more:
//!
//! - A Redis Stream allocates 4 KiB even for one event.
//! - A hash field per property costs more than the rest of a commit.
//! - An index of waiting events would slow every append.
//! - Merging dropped events at each claim, instead of restoring them, would add a lookup to every delivery.

mod calls;
pub(super) mod constants;
pub(crate) mod keys;
#[cfg(test)]
mod tests;
pub(super) mod texts;

use bytes::Bytes;
use recadero_core::process::clock::millis;
use recadero_core::settings::found_pace::provoked_for;
use recadero_core::settings::policy::{Policy, QuotaScope};
use recadero_core::store::lease::{LEASE_MARGIN, LEASE_RENEWAL};
use recadero_core::store::outbox::OUTBOX_ENTRIES_MAX;

pub(super) use self::calls::{
    AppendedEvent, BatchArguments, ClaimArguments, CommitArguments, DeliveryArguments, Expectation, FollowersArguments,
    LeaseReply, Place, PreLeaseReply,
};
use crate::encoding::record::{FieldFormat, Narrow, Record, lua_enum, nested_records, record};
use crate::encoding::text_record::TextFormat;

/// The number of buckets of a dedupe window. An id is remembered in the one in which it was seen and for this many more.
const SEEN_BUCKETS: u32 = 4;

/// The number of sets of seen ids: the current one, and one for each bucket of the dedupe window.
pub(super) const SEEN_SETS: u32 = SEEN_BUCKETS + 1;

/// The keys of a partition: name, type, content. `key` is the partition's own hash.
pub(super) const PARTITION_KEYS: &[(&str, &str, &str)] = &[
    (
        "key",
        "hash",
        "counters, identity, token generation, the state of the sets of seen ids, the report on its memory, the state of \
         its visits, whether it has had a workspace, and until when expiry is suspended",
    ),
    ("due_healthy", "sorted set", "healthy lanes that are due, by time in ms"),
    ("due_suspect", "sorted set", "suspect lanes that are due, by time in ms"),
    ("bodies", "hash", "bodies of events that went to several lanes, by id"),
    ("body_uses", "hash", "how many events use each of these bodies"),
    ("seen_0", "set", "digests of event ids that were seen before format 5; see append/seen.lua"),
    ("seen_1", "set", "as seen_0"),
    ("seen_2", "set", "as seen_0"),
    ("seen_3", "set", "as seen_0"),
    ("seen_4", "set", "as seen_0"),
    ("ids_0", "hash", "the same digests, each with that of its event's content"),
    ("ids_1", "hash", "as ids_0"),
    ("ids_2", "hash", "as ids_0"),
    ("ids_3", "hash", "as ids_0"),
    ("ids_4", "hash", "as ids_0"),
    ("outbox", "sorted set", "notices that have to be sent; see outbox/outbox.lua"),
    ("notices", "hash", "the text of these notices, and how often they were leased"),
    ("workspaces", "sorted set", "workspaces that were set or have endpoints, by name"),
    ("disabled", "sorted set", "disabled endpoints, by time in ms"),
    ("troubled", "set", "endpoints that may need a person; see health/troubled.lua"),
    ("backlogs", "sorted set", "endpoints with events in their lanes, by number, as of the last maintenance"),
    ("oldest", "sorted set", "the same endpoints, by the time of their oldest event, in ms"),
    ("oldest_enabled", "sorted set", "the same for those of them that may send"),
    ("paced", "set", "those of them whose events wait because of their pace"),
    ("visits", "sorted set", "endpoints, by the time at which maintenance is due, in ms; see maintenance/visits.lua"),
    ("releasing", "set", "endpoints to which a new plan or rate of their workspace has to be applied"),
    ("replaying", "set", "endpoints with an active replay"),
    ("spilled", "set", "endpoints whose backlog continues in the archive; see spill/spill.lua"),
    ("borrowers", "hash", "endpoints beyond the plain limits; see memory_pressure/borrowing.lua"),
    ("purging", "hash", "deleted endpoints that have left data behind, with their lane generations"),
    ("journal", "list", "records that wait for the archive; see journal/journal.lua"),
    ("erasures", "hash", "erasures that wait for the archive; see journal/erasures.lua"),
    ("deferred_gaps", "set", "gaps of the archive from times when the hash was damaged; see journal/pause.lua"),
    ("durability", "counter", "written before the store waits for a disk or replica"),
];

/// The keys of a workspace.
pub(super) const WORKSPACE_KEYS: &[(&str, &str, &str)] = &[
    (
        "key",
        "hash",
        "record, plan, rate, URLs and addresses for notices, routing and its version, token generation, endpoint counts, \
         partial events, external ids, the budget of scans",
    ),
    ("configs", "hash", "the configurations of its endpoints, as JSON"),
    ("failures", "sorted set", "the window of the error quota; see health/endpoint_state.lua"),
    ("audit", "sorted set", "the audit log; see audit/audit.lua"),
    ("audit_reads", "sorted set", "the numbers of its entries about payloads that were read"),
];

/// The keys of an endpoint.
pub(super) const ENDPOINT_KEYS: &[(&str, &str, &str)] = &[
    (
        "key",
        "hash",
        "its record, its lanes' by `<generation>.<index>`, health, lane generations, statistics, the state of its log, \
         the rate of its chat service",
    ),
    ("log", "list", "the attempts log; see logs/attempts_log.lua"),
    ("log_failures", "list", "its older failed attempts; see logs/old_rows.lua"),
    ("log_summaries", "list", "summaries of its other older rows; see logs/packed_summary.lua"),
    ("drops", "list", "the last dropped events; see dropped/dropped.lua"),
    ("failures", "sorted set", "the window of the error quota, if each endpoint has its own"),
    ("dropped", "hash", "dropped events that can be resent; see dropped/dropped.lua"),
    ("dropped_bodies", "hash", "their bodies"),
    ("dropped_by_number", "sorted set", "their ids, by number"),
    ("dropped_by_time", "sorted set", "their ids, by the time at which they were dropped, in ms"),
    ("resent", "hash", "the numbers and lanes of resent events, by id"),
];

/// The keys of a lane.
pub(super) const LANE_KEYS: &[(&str, &str, &str)] = &[
    (constants::QUEUE_KIND, "list", "kept payloads and waiting events; see lanes/queue.lua"),
    ("kept", "list", "older kept payloads"),
];

record! {
    /// The operator's rules, as far as scripts need them.
    pub(super) struct PolicyRecord as "policy" {
        lease_ms: u64,
        lease_renewal_ms: u64,
        /// For how long the 429s of a provoked refusal are not charged.
        provoked_for_ms: u64,
        quota_window_ms: u64,
        quota_limit: u32,
        /// 1 if each endpoint has its own quota, 0 if those of a workspace share one.
        quota_by_endpoint: u8,
        backlog_events: u64,
        backlog_bytes: u64,
        backlog_age_ms: u64,
        dropped_events: u64,
        dropped_retention_ms: u64,
        log_attempts: u64,
        log_events: u64,
        log_age_ms: u64,
        log_payloads: u64,
        /// The duration of one bucket of the dedupe window.
        dedupe_period_ms: u64,
        outbox_entries: u64,
        /// 1 if events are sent slowly at first after an endpoint was enabled.
        gentle_enable: u8,
        /// 1 if journals are written.
        archives: u8,
        /// 1 if the format is at least `FORMAT_REPORTS`.
        has_reports: u8,
        /// 1 if endpoints that are behind can lose events to memory pressure.
        evict_behind: u8,
        /// How long the archive keeps events, or 0 if it holds no backlogs.
        archived_ms: u64,
        /// The fields of `ArchivePolicy`.
        extends_backlog_age: u8,
        extends_dropped_retention: u8,
        /// The waits before a disabled endpoint is probed, in ms, separated by spaces.
        recovery_waits_ms: String,
        /// The plan of a workspace whose plan was never set.
        default_plan: String,
        /// The plans that include webhooks, each between two line feeds.
        entitled_plans: String,
    }
}

record! {
    /// An endpoint. An endpoint without a record has `config_version` 0 and does not exist.
    pub(super) struct EndpointRecord as "endpoint" {
        is_enabled: u8,
        enable_epoch: u64,
        /// The number of the last event that was appended.
        last_seq: u64,
        /// At least the number of waiting events. Only scripts that know all lanes lower it.
        events_bound: u64,
        /// At least the number of bytes of waiting and dropped events.
        bytes_bound: u64,
        config_version: u64,
        /// The number of lane generations that have not ended.
        generations: u8,
        /// 1 if an event of this endpoint has ever shared its body with another lane.
        shares_bodies: u8,
        /// The number of failures that have counted in the error quota, ever.
        counted_failures: u32,
        /// 1 if the record `health` restricts the attempts of the endpoint, or awaits a delivery.
        is_restricted: u8,
        /// The lowest number of an event that waits only in the archive, or 0.
        spilled_from: u64,
    }
}

record! {
    /// The health of an endpoint. See `attempts::health` and `settings::pace`.
    pub(super) struct HealthRecord as "health" {
        /// 1 while only one lane may make attempts.
        is_probing: u8,
        /// No attempt is made before this time, while only one lane may make them.
        not_before_ms: u64,
        /// How many automatic recoveries have failed since the endpoint was disabled.
        failed_recoveries: u32,
        /// 1 if the endpoint may recover automatically.
        can_recover: u8,
        /// 1 if the rate is not that of the workspace.
        has_own_rate: u8,
        /// The time between two events, or 0 without a rate.
        interval_us: u64,
        burst: u32,
        /// Until when tokens have been taken.
        taken_until_us: u64,
        /// These four and the last two are the `Ramp`, if the pace per second is not 0. Its reason is `Throttled` if it has a
        /// steady time without failures, which a gentle start never has.
        start_pace: u32,
        start_delivered: u32,
        start_failures: u32,
        steady_until_ms: u64,
        /// The lane that makes attempts, as `<generation>.<index>`, or empty.
        prober: String,
        /// The fields of `Trials`. The time is 0 if there are none, and the lane may be empty.
        trial_ms: u64,
        trial_wait_ms: u64,
        witness: String,
        /// The fields of `LastFailure`. The time is 0 if there is none, and the lane may be empty.
        last_failure_ms: u64,
        awaits_delivery: u8,
        charged: String,
        /// The exact pace, if `start_pace` is this one rounded up. Format 8 has only that.
        start_per_minute: u32,
        refused_per_minute: u32,
    }
}

record! {
    /// The size of an endpoint's dropped list, and what is remembered about it. A time is 0 if there is none.
    pub(super) struct DroppedListRecord as "dropped_list" {
        events: u64,
        bytes: u64,
        /// Dropped events that are no longer stored, and the highest of their numbers.
        gone: u64,
        gone_seq: u64,
        /// The fields of `DropWarnings`.
        warned_ms: u64,
        expiry_warned_ms: u64,
        unwarned_since_ms: u64,
        /// When events were last restored.
        restored_ms: u64,
        /// The highest `delivered_below` of the lanes that were deleted.
        delivered_below: u64,
        /// The events of the list with the reason `discarded`. Those of the release of format 3 are not counted.
        discarded: u64,
        /// Further fields of `DropWarnings`.
        behind_warned_ms: u64,
        eviction_warned_ms: u64,
        /// The fields of `BacklogWarnings`.
        is_filling: u8,
        full_epoch: u64,
        full_warned_ms: u64,
        /// The events that were deleted to make room since the last visit of maintenance.
        overflowed: u64,
        /// Further fields of `BacklogWarnings`.
        reminded_ms: u64,
        aging_warned_ms: u64,
    }
}

record! {
    /// The fields of `Loss`, in the field `loss` of an endpoint's hash.
    pub(super) struct LossRecord as "loss" {
        events: u64,
        since_ms: u64,
        last_ms: u64,
        epoch: u64,
        is_told: u8,
        copies: u64,
        last_seq: u64,
        unarchived: u64,
    }
}

record! {
    /// The fields of `Swallowed`, in the field `swallowed` of an endpoint's hash.
    pub(super) struct SwallowedRecord as "swallowed" {
        since_ms: u64,
        until_ms: u64,
        last_ms: u64,
        warned_ms: u64,
        resent_ms: u64,
    }
}

record! {
    /// The `Throttling` of an endpoint whose receiver has answered 429, in the field `throttling` of its hash.
    pub(super) struct ThrottlingRecord as "throttling" {
        at_ms: u64,
        pause_ms: u64,
        halvings: u32,
        provoked_ms: u64,
        has_dropped: u8,
    }
}

record! {
    /// Two `Reading`s, in the field `readings` of the hash of an endpoint whose events are late.
    pub(super) struct ReadingsRecord as "readings" {
        older_ms: u64,
        older_seq: u64,
        older_waiting: u64,
        newer_ms: u64,
        newer_seq: u64,
        newer_waiting: u64,
    }
}

record! {
    /// The fields of `DelayWatch`, in the field `delay_watch` of the hash of an endpoint that is late or was warned of it. The
    /// four others are where the release of format 8 measures a speed.
    pub(super) struct DelayWatchRecord as "delay_watch" {
        looked_ms: u64,
        waiting: u64,
        behind_ms: u64,
        period_ms: u64,
        grown: u64,
        shrunk: u64,
        warned_ms: u64,
    }
}

record! {
    /// An old row about a delivery. The id of its event follows. See `RowText` for the fields.
    pub(super) struct SummaryRecord as "summary" {
        /// The sum of the constants `SUMMARY_…` that apply.
        flags: u8,
        number: Narrow<5>,
        seq: Narrow<5>,
        ended_ms: Narrow<6>,
        status: u16,
        attempt: u8,
        duration_ms: u16,
        /// Its position in the field `log_types` of the endpoint's hash, from 0.
        event_type: u8,
        /// The halves of the contact's hash, or zeros. Lua's numbers have no room for the whole.
        contact_high: u32,
        contact_low: u32,
    }
}

record! {
    /// The batch of an old row. It stands between the record `summary` and the id of the event.
    pub(super) struct SummaryBatchRecord as "summary_batch" {
        /// The halves of its id.
        id_high: u32,
        id_low: u32,
        events: u16,
    }
}

record! {
    /// An attempt. A commit names it, so the record also identifies a repeated commit.
    pub struct AttemptRecord as "attempt" {
        /// The fencing token of the lease, or zeros.
        token: [u8; 8],
        /// The number of the event, or 0.
        seq: u64,
        retry_cycle: u32,
        /// The number of the attempt in its retry cycle, from 1.
        number: u32,
    }
}

record! {
    /// A lane. A lane without a record is idle.
    pub(super) struct LaneRecord as "lane" {
        /// See [`constants`].
        state: u8,
        /// `HEALTHY` or `SUSPECT`.
        pool: u8,
        /// The current or next attempt of the head. Zeros until the head is leased.
        attempt: AttemptRecord,
        /// The lane's place in the set of due lanes, or 0. While the lane is leased, the end of the lease. While it is held,
        /// since when.
        due_ms: u64,
        waiting_events: u32,
        waiting_bytes: u64,
        /// Delivered and skipped events at the beginning of the queue.
        kept_events: u32,
        /// 1 if an attempt of the head was recorded, `RETRIED_EARLY` if its next one does not wait for the retry,
        /// `REPEATED` if it waits without having used an attempt.
        is_tried: u8,
        /// The endpoint's enable epoch at the time of the lease.
        enable_epoch: u64,
        /// The endpoint's `counted_failures` at the time of the lease.
        failures_at_lease: u32,
        last_commit: LastCommitRecord,
        /// The attempts in the hour of the last one.
        hour: HourRecord,
        /// The number of the last delivered event plus one. 0 if the lane has not recorded it; see lanes/delivered.lua.
        delivered_below: u64,
        /// How many events behind the head the lease covers. 0 without a token.
        followers: u16,
    }
}

record! {
    /// The fields of a lane's `BatchSize`.
    pub(super) struct BatchSizeRecord as "batch_size" {
        events_max: u16,
        splits: u8,
        ceiling_bytes: u32,
        ceiling_until_ms: u64,
        accepted_bytes: u32,
    }
}

record! {
    /// The attempt of a lane's last commit, and its result.
    pub(super) struct LastCommitRecord as "last_commit" {
        attempt: AttemptRecord,
        result: CommitReply,
    }
}

record! {
    /// The number of attempts in an hour.
    pub(super) struct HourRecord as "hour" {
        /// Hours since 1970, or 0.
        hour: u32,
        /// The attempts in each duration bucket, failed attempts and dropped events.
        counters: [u32; constants::COUNTERS],
    }
}

record! {
    pub(super) struct CommitReply as "commit_result" {
        step: u8,
        /// 1 if the failure disabled the endpoint, `DISABLED_EXHAUSTED` if that is because the event is held.
        is_disabled: u8,
        /// 1 if the event was dropped, `KEPT_EXCUSED` if its failure was excused, `KEPT_PROVOKED` after a provoked 429.
        is_dropped: u8,
        /// 1 if the delivery enabled the endpoint.
        is_recovered: u8,
        /// When the head is retried or the lane is due for another reason, or 0.
        retry_at_ms: u64,
    }
}

lua_enum! {
    /// How an attempt ended.
    pub(super) enum OutcomeCode as "outcome" { Failed = 0, Delivered = 1, Skipped = 2 }
}

lua_enum! {
    /// What a failed attempt says about the endpoint.
    pub(super) enum ScopeCode as "scope" { Event = 0, Endpoint = 1, Gone = 2, TokenServer = 3, BusyChannel = 4 }
}

lua_enum! {
    /// What the outcome of a request says about its batch.
    pub(super) enum VerdictCode as "verdict" { Accepted = 0, Content = 1, Size = 2, Unrelated = 3, Unanswered = 4 }
}

lua_enum! {
    /// What a failure says about an outage.
    pub(super) enum EvidenceCode as "evidence" { None = 0, Weak = 1, Conclusive = 2 }
}

lua_enum! {
    /// How a lane continues after a commit.
    pub(super) enum Step as "step" { Next = 1, Idle = 2, Ready = 3, Waiting = 4, Held = 5, Lost = 6, Gone = 7 }
}

nested_records!(AttemptRecord, LastCommitRecord, CommitReply, HourRecord);

/// The name of a binary record in Lua, its fields, and what writes its Lua code.
type Definition = (&'static str, &'static [FieldFormat], fn() -> String);

const fn plain<R: Record>() -> Definition {
    (R::NAME, R::FIELDS, R::lua)
}

/// A record that is stored by itself, and can grow.
const fn stored<R: Record>() -> Definition {
    (R::NAME, R::FIELDS, R::stored_lua)
}

const RECORDS: [Definition; 26] = [
    stored::<EndpointRecord>(),
    stored::<LaneRecord>(),
    stored::<HealthRecord>(),
    stored::<DroppedListRecord>(),
    stored::<LossRecord>(),
    stored::<SwallowedRecord>(),
    stored::<ReadingsRecord>(),
    stored::<ThrottlingRecord>(),
    stored::<DelayWatchRecord>(),
    stored::<BatchSizeRecord>(),
    plain::<PolicyRecord>(),
    plain::<AttemptRecord>(),
    plain::<SummaryRecord>(),
    plain::<SummaryBatchRecord>(),
    plain::<HourRecord>(),
    plain::<CommitReply>(),
    plain::<Place>(),
    plain::<Expectation>(),
    plain::<AppendedEvent>(),
    plain::<PreLeaseReply>(),
    plain::<ClaimArguments>(),
    plain::<LeaseReply>(),
    plain::<CommitArguments>(),
    plain::<DeliveryArguments>(),
    plain::<FollowersArguments>(),
    plain::<BatchArguments>(),
];

/// The names and fields of the binary records.
pub(super) fn records() -> impl Iterator<Item = (&'static str, &'static [FieldFormat])> {
    RECORDS.into_iter().map(|(name, fields, _)| (name, fields))
}

/// The Lua constants of an enum with their values, or `None` if there is no enum with this name.
pub(super) fn lua_codes(name: &str) -> Option<Vec<(String, String)>> {
    match name {
        OutcomeCode::NAME => Some(OutcomeCode::lua_constants()),
        ScopeCode::NAME => Some(ScopeCode::lua_constants()),
        VerdictCode::NAME => Some(VerdictCode::lua_constants()),
        EvidenceCode::NAME => Some(EvidenceCode::lua_constants()),
        Step::NAME => Some(Step::lua_constants()),
        _ => None,
    }
}

/// The Lua code for a record, or `None` if there is none with this name.
pub(super) fn lua_definition(name: &str) -> Option<String> {
    let binary = RECORDS.into_iter().find(|(known, ..)| *known == name).map(|(.., lua)| lua());
    binary.or_else(|| texts::FORMATS.iter().find(|format| format.name == name).map(TextFormat::lua))
}

/// The record `policy`.
pub(super) fn policy_argument(policy: &Policy, archives: bool, has_reports: bool) -> Bytes {
    let limits = &policy.limits;
    // Backlogs continue in the archive from the same format on that has reports.
    let archive = policy.archive.filter(|archive| archive.holds_backlogs && has_reports);
    PolicyRecord {
        lease_ms: millis(policy.timeout + LEASE_MARGIN),
        lease_renewal_ms: millis(LEASE_RENEWAL),
        provoked_for_ms: millis(provoked_for(policy)),
        quota_window_ms: millis(policy.quota.window),
        quota_limit: policy.quota.limit,
        quota_by_endpoint: u8::from(policy.quota.scope == QuotaScope::Endpoint),
        backlog_events: limits.backlog_events,
        backlog_bytes: limits.backlog_bytes,
        backlog_age_ms: millis(limits.backlog_age),
        dropped_events: limits.dropped_events,
        dropped_retention_ms: millis(limits.dropped_retention),
        log_attempts: limits.log_attempts,
        log_events: limits.log_events,
        log_age_ms: millis(limits.log_age),
        log_payloads: limits.log_payloads,
        dedupe_period_ms: millis(limits.dedupe_window / SEEN_BUCKETS).max(1),
        outbox_entries: OUTBOX_ENTRIES_MAX as u64,
        gentle_enable: policy.gentle_enable.into(),
        archives: archives.into(),
        has_reports: has_reports.into(),
        evict_behind: policy.evict_behind.into(),
        archived_ms: archive.map_or(0, |archive| millis(archive.retention)),
        extends_backlog_age: archive.is_some_and(|archive| archive.extends_backlog_age).into(),
        extends_dropped_retention: archive.is_some_and(|archive| archive.extends_dropped_retention).into(),
        recovery_waits_ms: policy.recovery.iter().map(|wait| millis(*wait).to_string() + " ").collect(),
        default_plan: policy.plans.default.clone(),
        entitled_plans: policy.plans.entitled.iter().fold("\n".to_owned(), |plans, plan| plans + plan + "\n"),
    }
    .to_bytes()
}
