//! Shows that the comparison with the memory store finds bugs in the Lua scripts. It takes some minutes:
//!
//! ```text
//! cargo test --profile long-tests --features testing --test it -- --ignored --nocapture every_bug_in_a_script_is_found
//! ```

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Output};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::ScopedJoinHandle;

use super::MUTATION_SEEDS;
use super::profile::Profile;

/// The seeds up to this one are tried for a bug that its own seed misses. Any new operation changes what a seed finds.
/// The test prints the seed that finds each bug. Recording it makes the next run shorter.
const SEEDS_MAX: u64 = 40;

/// The seed that is tried first, a text that occurs in exactly one place, and the wrong text in its place.
type Bug = (u64, &'static str, &'static str);

const BUGS: &[Bug] = &[
    // append
    (61, "if workspace.is_outdated then return APPEND_OUTDATED end", ""),
    (61, "if seen[digest] == '' or seen[digest] == content then return APPEND_DUPLICATE end", ""),
    (61, "if seen[digest] then return APPEND_CONFLICT end", ""),
    (61, "then return APPEND_CONFLICT end", "then return APPEND_DUPLICATE end"),
    (61, "= digest, seen[digest]", "= digest, ''"),
    (61, "if outcome ~= APPEND_OUTDATED and outcome ~= APPEND_PARTIAL then", "if outcome == APPEND_STORED then"),
    (61, "and outcome ~= APPEND_PARTIAL then", "then"),
    (61, "if stored_until ~= part_after and not seen[digest] then", "if false then"),
    (61, "local fits_fast_path = pool == HEALTHY and endpoint", "local fits_fast_path = endpoint"),
    (61, "and endpoint.generations <= 1 and", "and"),
    (61, "if permits_left == 0 or not may_pre_lease(endpoint) then", "if permits_left == 0 then"),
    (61, "string.byte(args.wants_configs, target.number) ~= 1 or", ""),
    (61, "endpoint.events_bound <= policy.backlog_events", "endpoint.events_bound <= policy.backlog_events + 1"),
    (850, "math.floor(policy.backlog_events / SLACK_PARTS)", "0"),
    (61, "math.floor(policy.backlog_bytes / SLACK_PARTS)", "0"),
    (61, "endpoint.bytes_bound <= policy.backlog_bytes", "endpoint.bytes_bound <= policy.backlog_bytes + 200"),
    // dropped
    (
        61,
        "if is_same then Dropped.delete(endpoint, event.id) else",
        "if true then Dropped.delete(endpoint, event.id) else",
    ),
    // hand_over
    (2, "if is_leased(lane) then return handover_reply{result = HANDOVER_LEASED} end", ""),
    (2, "if seq and seq <= last_seq then heads", "if seq and seq < last_seq then heads"),
    (2, "lowest = math.min(lowest or seq, seq)", "lowest = math.max(lowest or seq, seq)"),
    (2, "reader.bytes + tonumber(bytes)", "0"),
    (2, "for i = 1, removed do Dropped.delete", "for i = 2, removed do Dropped.delete"),
    (2, "> limit or next_seq ~= nil", "> limit"),
    (2, "call('DEL', endpoint.drops)", "later_drops = {}"),
    (2, "DROP_SEQ)) > last_seq then", "DROP_SEQ)) > endpoint.last_seq then"),
    // enable and disable
    (61, "dropped = dropped, has_enabled = true}", "dropped = dropped}"),
    (61, "== 'manual' and SWITCH_NOTHING or SWITCH_REASON", "and SWITCH_NOTHING"),
    // restore
    (61, "if is_leased(lane) and not only_counts then", "if false then"),
    (61, "= entry.reason == 'discarded' or is_overtaken(event)", "= is_overtaken(event)"),
    (61, "if delivered[lane_of(event.contact, targets)] > event.seq then return true end", ""),
    (61, "if generations[i].first_seq <= event.seq then", "if true then"),
    (61, "waiting_events + restored < events_max", "true"),
    (61, "push_ahead(event.seq)", "push_ahead(0)"),
    (61, "seq_of(head) < oldest_seq then end_lease(lane) else", "seq_of(head) < oldest_seq then clear_head(lane) else"),
    (9, "while newest and seq_of(newest) > seq do", "while false do"),
    (61, "call('LREM', endpoint.drops, -1, drop)", ""),
    (61, "local suffix = event.resent == 1 and policy", "local suffix = false and policy"),
    (104, "math.max(event.at_ms, list.restored_ms)", "event.at_ms"),
    (61, "lane.delivered_below = delivered_below(lane)", "lane.delivered_below = read_attempt(lane.attempt).seq + 1"),
    (61, "delivered_below = seq + 1,", "delivered_below = 1,"),
    (61, "if entry.reason ~= 'discarded' then count_gone", "if true then count_gone"),
    // lost events
    (61, "if is_filling and list.is_filling == 0 and", "if is_filling and"),
    (61, "if list.full_warned_ms > 0 and list.full_epoch", "if false and list.full_epoch"),
    (61, "not is_late or not may_send(endpoint)", "waiting == 0"),
    (61, "if loss.is_told == 1 or endpoint.is_evicted", "if endpoint.is_evicted"),
    (61, "event.seq <= loss.last_seq or loss.epoch == epoch and", "false and"),
    // endpoints that are behind
    (61, "args.includes_behind and Behind.is_behind_or", "Behind.is_behind_or"),
    (61, "math.floor(events / per_request) * interval_us", "0"),
    (61, "return 2 * in_failing_lanes > events or", "return"),
    (61, "if list.gone > gone_before and DropWarnings.may_warn(list.eviction_warned_ms)", "if list.gone > gone_before"),
    // held events and warnings of drops
    (61, "if request.holds == 1 and is_wanted then", "if false then"),
    (
        9,
        "request.is_last_attempt == 1 and request.holds == 0",
        "request.is_last_attempt == 1 and (request.holds == 0 or lane.endpoint.is_enabled == 0)",
    ),
    (61, "(reason == 'quota' or reason == 'exhausted')", "reason == 'quota'"),
    (
        61,
        "if endpoint.is_enabled == 0 or not DropWarnings.may_warn(list.warned_ms)",
        "if not DropWarnings.may_warn(list.warned_ms)",
    ),
    (61, "if list.events == 0 then list.unwarned_since_ms = 0 end", ""),
    // seen
    (61, "call('HMGET', hashes[i], unpack(", "call('HMGET', hashes[math.max(i, 2)], unpack("),
    (61, "call('UNLINK', hashes[current + 1], ", "call('UNLINK', "),
    (61, "(now - ends_ms) / policy.dedupe_period_ms) + 1", "(now - ends_ms) / policy.dedupe_period_ms)"),
    // claim and lease
    (9, "retry_at_ms > now and wants_head(config_of(endpoint), lane)", "retry_at_ms > now"),
    (61, "if not is_free and not is_repeat then", "if not is_free then"),
    (61, "lane.due_ms <= request.takeover_until_ms or", "true or"),
    (61, "retry_cycle = previous.retry_cycle + 1", "retry_cycle = previous.retry_cycle"),
    (61, "elseif lane.enable_epoch == endpoint.enable_epoch then", "elseif true then"),
    (61, "if event.resent == 1 then return true end", ""),
    // commit
    (61, "lane.waiting_bytes - body_bytes", "lane.waiting_bytes"),
    (61, "lane.pool == previous_pool and", ""),
    (61, "set_pool(lane, HEALTHY)", ""),
    (61, "count_attempt(lane, request.duration_bucket, true, is_dropped)", ""),
    (61, "is_repeat and Outcomes.repeat_result(lane, token_of(request.attempt)) or LOST", "LOST"),
    (61, "if has_failed then lane.hour = add(lane.hour, FAILED_COUNTER, 1) end", ""),
    (61, "if saved_hour == hour then", "if false then"),
    // counts of conditions
    (104, "excluded = (excluded or 0) + args", "excluded = args"),
    // the fast path of deliveries
    (801, "= attempt == delivered and pool", "= pool"),
    (61, "elseif wants_next == 0 then", "elseif false then"),
    (61, "is_restricted == 0 and generations == 1", "is_restricted == 0"),
    (61, "delivered and pool == HEALTHY", "delivered"),
    (61, "math.max(0, waiting_bytes - body_bytes)", "waiting_bytes"),
    (61, "hour = with_attempts(key, hour, duration_bucket, 1)", ""),
    (61, "if not is_ready or is_enabled == 0 or", "if not is_ready or"),
    (61, "if not is_ready or is_enabled == 0 or is_restricted == 1 then", "if not is_ready or is_enabled == 0 then"),
    (801, "if not entitled[KEYS[workspace_at]] then return nil end", ""),
    (61, "decimal(-partition.deliveries)", "0"),
    (801, "local name = bodies .. body_id", "local name = bodies"),
    // failures and the error quota
    (104, "if count > policy.quota_limit then return true end", "if count >= policy.quota_limit then return true end"),
    (61, "'-inf', now - policy.quota_window_ms)", "'-inf', now - 2 * policy.quota_window_ms)"),
    (61, "if warned_ms + policy.quota_window_ms <= now then", "if true then"),
    (61, "attempt.retry_cycle, attempt.number + 1), 1", "attempt.retry_cycle, attempt.number), 1"),
    (61, "request.ended_ms + delay_ms", "now + delay_ms"),
    (61, "if not is_same_epoch then return 'late_failure' end", ""),
    (61, "if string.match(failures[i], FAILURE_ENDPOINT) == id then", "if true then"),
    (61, "Audit.record_automatic(endpoint, reason, 'endpoint_disabled')", ""),
    (61, "ended_ms - interval_ms + 1, '+inf'", "ended_ms + 1, '+inf'"),
    // lanes and their generations
    (61, "return endpoint.is_enabled == 1 and is_entitled(endpoint.workspace)", "return endpoint.is_enabled == 1"),
    (
        61,
        "return lane.pool == SUSPECT and partition.due_suspect or partition.due_healthy",
        "return partition.due_healthy",
    ),
    (61, "while #list > 1 and list[1].busy == 0 do", "while #list > 1 do"),
    (61, "or is_waiting and is_newly_enabled", ""),
    (61, "args.disabled_reason and 0 or 1", "1"),
    (61, "if is_external_id_taken(endpoint, args.external_id) then return PUT_TAKEN end", ""),
    (61, "call('HDEL', endpoint.workspace.key, EXTERNAL_ID_PREFIX .. previous)", ""),
    // client certificates
    (61, "if not certificate or certificate == fields[2] then", "if not certificate then"),
    (61, "if expiry.warn_at_ms > now then", "if false then"),
    // health and pace
    (61, "if lane.failures_at_lease ~= lane.endpoint.counted_failures then return false end", ""),
    (61, "    if Health.is_after_prober(lane) then", "    if false then"),
    (61, "(position - 1) * 1000 / LANES_PER_SECOND", "0"),
    (104, "if request.retry_after_ms > 0 then", "if false then"),
    (61, "if request.scope == SCOPE_GONE then\n    Failures.disable", "if false then\n    Failures.disable"),
    (61, "if a.due_ms ~= b.due_ms then return a.due_ms < b.due_ms end", ""),
    (61, "if other ~= lane and is_leased(other) then", "if false then"),
    (61, "health.taken_until_us = taken_until_us + interval_us", "health.taken_until_us = taken_until_us"),
    (61, "health.taken_until_us - Health.token_interval_us(health)", "health.taken_until_us"),
    (61, "health.start_pace * 2, 0", "health.start_pace * 3, 0"),
    (61, "if health.start_pace > 1 then", "health.start_pace = math.max(health.start_pace, 2) do"),
    (14, "now + wait_ms <= disabled_ms + RECOVERY_MS_MAX", "true"),
    (61, "health.can_recover == 1 and (reason == 'quota' or reason == 'exhausted')", "health.can_recover == 1"),
    (61, "if policy.gentle_enable == 1 and sum_backlog(endpoint.lanes) > 0 then", "if policy.gentle_enable == 1 then"),
    (104, "if lane.state == WAITING_WITH_TOKEN and Generations.is_oldest(lane) then make_ready(lane) end", ""),
    // outages
    (61, "if Outage.is_excused(lane, request) then return 'excused_failure' end", ""),
    (61, "health.awaits_delivery == 1 or now < health.last_failure_ms", "now < health.last_failure_ms"),
    (61, "return charged and Health.has_failed_head(charged)", "return true"),
    (61, "health.witness ~= '' or Health.has_failed_head(lane) then", "health.witness ~= '' then"),
    (61, "math.max(not_before_ms, health.trial_ms)", "not_before_ms"),
    (
        61,
        "health.is_probing == 1 and not Health.waits_for_prober(lane) then",
        "health.is_probing == 1 and health.prober == lane.id then",
    ),
    (61, "  Health.dismiss_witness(lane.endpoint)\n  health.trial_ms = 0", ""),
    (61, "number > 1 or lane.is_tried == REPEATED", "number > 1"),
    // retrying and skipping
    (104, "if has_failed then lane.is_tried, lane.changed = RETRIED_EARLY, true end", ""),
    (14, "if not waits and not is_in_pause then", "if not waits then"),
    (104, "if not has_failed then return false end", ""),
    (61, "if args.changes_url then end_pause(endpoint) end", ""),
    (4, "if lane.is_tried ~= 0 then lane.is_tried, lane.changed = RETRIED_EARLY, true end", ""),
    (
        104,
        "lane.waiting_events == 0 or is_leased(lane) then return false end",
        "lane.waiting_events == 0 then return false end",
    ),
    (9, "Outbox.count_drops(lane.endpoint, 'discarded', 1)", ""),
    // notices
    (61, "Outbox.may_have_notice_url(endpoint.workspace, channel))", "true)"),
    // dropped events and kept payloads
    (
        61,
        "while DroppedList.of(endpoint).events > policy.dropped_events do",
        "while DroppedList.of(endpoint).events > 1 do",
    ),
    (61, "first[lane].seq < first[oldest].seq", "first[lane].seq > first[oldest].seq"),
    (61, "DroppedList.resize(endpoint, 1, event.bytes)", "DroppedList.resize(endpoint, 1, 0)"),
    (104, "if event.seq > highest then", "if highest == 0 then"),
    (61, "if #waiting_copies(endpoint, id) > 0 then return true end", ""),
    (61, "end_seq = lane, position, seq end", "end_seq = lane, 0, seq end"),
    (61, "if seq == args.seq then", "if false then"),
    (61, "waits_for_older_lanes = not Generations.is_oldest(lane)", "waits_for_older_lanes = false"),
    // erasure
    (104, "if event.id ~= id or is_erased(event) then return false end", "if event.id ~= id then return false end"),
    (61, "if keep and not is_erased(event) then", "if keep then"),
    (104, "lane.state = LEASED_BEFORE_ERASURE", ""),
    (104, "request.row, request.body_bytes = without_contact(request.row), 0", ""),
    (61, "and lane.state == WAITING and lane.due_ms > now then make_ready(lane) end", "and false then end"),
    (1, "if last_attempt and contact_of(last_attempt) == logged_contact then", "if false then"),
    // maintenance
    (104, "if endpoint.workspace.deletes_payloads then", "if false then"),
    (61, "(lane.is_tried == 0 or not may_send(lane.endpoint))", "lane.is_tried == 0"),
    (61, "+ policy.backlog_age_ms > now then", "+ policy.backlog_age_ms >= now - 60000 then"),
    (61, "if expires_ms > now then", "if true then"),
    (61, "if Retention.has_recent_row(endpoint, event.seq) then break end", ""),
    (61, "time_of(element) + log_age_ms > now", "time_of(element) + log_age_ms > now - 60000"),
    (200, "OldRows.keep_newest(endpoint.log_failures, policy.log_attempts)", ""),
    (61, "make_numbered_row(removed + i, rows[i])", "make_numbered_row(removed, rows[i])"),
    (61, "seq > after and not is_failure(elements[i])", "seq > after"),
    (61, "if age >= policy.log_payloads then return nil end", ""),
    (61, "local until_ms = now - policy.dropped_retention_ms", "local until_ms = now"),
    (61, "call('HINCRBY', partition, INACTIVE_BACKLOG_PREFIX .. old_status, -count)", ""),
    // history and memory
    (104, "local kept_recent = math.min(kept, spare_recent)", "local kept_recent = 0"),
    (61, "call_with_all('RPUSH', endpoint.log_failures, failures)", ""),
    (61, "lane.kept_events - (excess - aside), true", "lane.kept_events, true"),
    (61, "inactive and unleased + dropped or 0", "unleased + dropped"),
    (104, "return number + count == removed + 1", "return true"),
    (4, "summary.contact_high, summary.contact_low = 0, 0", ""),
];

/// The same for the seeds with batches.
const BATCH_BUGS: &[Bug] = &[
    // a partial commit, a skipped member, and a split that counts as a failure of the head
    (100, "Successes.finish_events(lane, 1 + batch.followers,", "Successes.finish_events(lane, batch.followers,"),
    (100, "if room < 0 then return followers end", "if room < 0 then return {unpack(followers, 3)} end"),
    (100, "then return 'split' end", "then end"),
    // dropped members
    (100, "take(lane.queue, is_head and 0 or 1 + lane.followers)", "take(lane.queue, is_head and 0 or 1)"),
    (100, "if count > lane.followers then", "if true then"),
    // leases of followers
    (100, "if resent ~= head_resent then return followers end", ""),
    (100, "and lane.state == LEASED and lane.due_ms > now", "and lane.due_ms > now"),
    (100, "and endpoint.config_version == request.config_version", ""),
    // commits
    (100, "request.body_bytes + batch.follower_bytes", "request.body_bytes"),
    (100, "if lane.state ~= LEASED then forget_erased_followers", "if false then forget_erased_followers"),
    (100, "if shares_request(request.row) then", "if false then"),
    (100, "if request.batch.verdict ~= VERDICT_UNANSWERED then", "if false then"),
    (100, "request.ended_ms + request.repeat_delay_ms", "request.ended_ms"),
    (100, "attempt.retry_cycle = attempt.retry_cycle + 1", ""),
    (100, "duration_bucket, events or 1)", "duration_bucket, 1)"),
    // sizes
    (100, "is_split and size.splits < SPLITS_MAX and", "is_split and size.splits < 1 and"),
    (100, "2 * (batch.followers + 1)", "1"),
    (100, "if size.ceiling_until_ms > now and", "if false and"),
    (100, " and batch.verdict ~= VERDICT_UNANSWERED", ""),
    (104, "if is_too_large or size.accepted_bytes > 0 then", "if is_too_large then"),
    // the log
    (100, "and may_have_contact(list, first + i - 1, row) then", "then"),
    (100, "if list ~= endpoint.log or is_failure(first_row) then", "if false then"),
    (100, "if contact_of(row) == logged_contact then return true end", ""),
    (100, "tonumber(low, 16), events)", "tonumber(low, 16), 1)"),
];

/// Bugs that only a step of the clock shows.
const CLOCK_BUGS: &[Bug] = &[
    (200, "= not clock.is_suspended and", "="),
    (200, "if lane.state == READY and due_ms > now then", "if false then"),
    (200, "set_state(lane, lane.state, now + limits.lease_ms)", ""),
    (200, "set_state(lane, WAITING, now + limits.retry_ms)", ""),
    (200, "health.taken_until_us > token_limit_ms * 1000", "false"),
    (200, "for i = 1, #late_notices do", "for i = 1, 0 do"),
    (200, "local number = math.max(minute, last + 1)", "local number = minute"),
];

/// Bugs that only chat channels show.
const CHAT_BUGS: &[Bug] = &[
    (780, "if request.scope == SCOPE_BUSY_CHANNEL then", "if false then"),
    (780, "math.max(workspace.interval_us, chat.interval_us)", "chat.interval_us"),
    (780, "call('HDEL', endpoint.key, 'chat_rate')", ""),
];

/// Bugs that only timeouts of endpoints show.
const TIMEOUT_BUGS: &[Bug] = &[
    (300, "set_state(lane, lane.state, now + args.duration_ms)", ""),
    (300, "or lane.attempt ~= args.attempt or", "or"),
    (300, "lane.due_ms > lease_end_ms and is_leased(lane)", "false"),
];

/// Bugs that only backlogs show which borrow.
const BORROWING_BUGS: &[Bug] = &[
    (860, "and (not only_borrowed or exceeds_plain_limits(endpoint, limited))", ""),
    (860, "and (not only_borrowed or stored_bytes(endpoint, limited) > policy.backlog_bytes)", ""),
    (860, "args.only_borrowed or is_inactive(endpoint)", "is_inactive(endpoint)"),
    (860, "elseif args.only_summaries then", "elseif false then"),
    (862, "call('HDEL', borrowers, path)", ""),
    (860, "if sum_backlog(endpoint.lanes) < events then", "if false then"),
    (861, "or bytes > BORROW_FACTOR * policy.backlog_bytes", ""),
];

/// Bugs that only postponed lanes show.
const POSTPONEMENT_BUGS: &[Bug] = &[
    (900, "set_state(lane, WAITING, now + args.wait_ms)", ""),
    (900, "if args.may_lose_events then", "if true then"),
    (900, "return Behind.is_behind(endpoint) or Behind.is_postponed(endpoint)", "return Behind.is_behind(endpoint)"),
];

/// Bugs that only an archive shows.
const JOURNAL_BUGS: &[Bug] = &[
    (400, "is_first_part and not workspace.deletes_payloads and body", "is_first_part and body"),
    (410, "records[3] or 0", "0"),
    (400, " and args.position > position then", " then"),
    (400, "erased_ms = math.max(erased_ms, stored.until_ms)", ""),
    (400, "if policy.archives == 1 then journal_of_endpoint(endpoint, 'd ', drop) end", ""),
    (400, "'log_removed') or 0) + position", "'log_removed') and 0 or 0) + position"),
    (400, "if policy.archives == 1 then journal_rows(endpoint, rows, length) end", ""),
    (400, "if may_be_archived(workspace.partition) then", "if false then"),
    (400, " and not workspace.is_deleted then", " then"),
    (400, "is_deleted = deleted_version == routing_version", "is_deleted = deleted_version"),
    (400, "call('HSET', workspace.key, 'deleted_version', args.routing.version)", ""),
    (400, "if not call('ZSCORE', partition.workspaces, id) then", "if true then"),
    (400, "if records > 0 then add_gap(partition.key, since_ms, until_ms, records, '') end", ""),
    (400, "if workspace_of(elements[index]) == workspace then", "if workspace_of(elements[index]) then"),
    (400, "if partition.cuts > args.cuts then", "if false then"),
    (400, "if workspace ~= last_of and waiting then", "if false then"),
    (400, " or (identity or '0') ~= args.read.identity then", " then"),
    (400, "if partition.gap == args.gap then", "if true then"),
    (400, "if time_of(line) > stored.until_ms then", "if false then"),
    (400, "'erased_ms') or '0') ~= args.erased_ms then", "'erased_ms') or '0') == '' then"),
    (400, "if not is_next_replay(endpoint, args.replay) or not has_room() then", "if not has_room() then"),
    (400, " or not has_room() then", " then"),
    (400, "if args.replay or #waiting_copies(endpoint, id) == 0 then", "if true then"),
    (400, "if earlier_seq == 0 then earlier_seq = event.seq end", ""),
    (400, "local earlier_seq = Dropped.original_seq_of(event)", "local earlier_seq = event.seq"),
    (400, "Dropped.record_requeued(endpoint, event.seq, event.seq, event)", ""),
    (400, "if policy.records_copies == 1 then drop", "if false then drop"),
    (400, "if is_in_dropped_list(archived) then", "if true then"),
    (400, "RECEIVED_PREFIX .. decimal(received_ms)", "RECEIVED_PREFIX .. now_text"),
    (400, "if lane.endpoint.is_enabled == 0 then return 'held' end", ""),
    (400, "if next_from(lane, seq) == seq then", "if next_from(lane, seq) then"),
    (400, " and read_drop(drop).id == id then", " and false then"),
    (400, "if policy.keeps_original_seq == 1 and", "if false and"),
    (400, "policy.archives == 1 and has_texts == 1", "policy.archives == 1 and lane_count > 0"),
    (400, "if args.were_missed and policy.archives == 1 then", "if false then"),
];

/// Bugs that only maintenance without a sweep shows.
const VISIT_BUGS: &[Bug] = &[
    (
        70,
        "if state == HELD or pool == SUSPECT or endpoint.workspace.deletes_payloads then",
        "if endpoint.workspace.deletes_payloads then",
    ),
    (74, "if state == HELD or is_stuck(lane) then request_visit(lane.endpoint) end", ""),
    (70, "ipairs(call('ZRANDMEMBER', due_healthy, SAMPLED_LANES))", "ipairs({})"),
    (76, "if first then plan(endpoint, math.max(", "if false then plan(endpoint, math.max("),
    (76, "if first_ms then plan(", "if false then plan("),
    (77, "plan(endpoint, expiry.warn_at_ms)", ""),
    (88, "if previous_plan ~= args.plan or args.retention ~= previous_retention then", "if false then"),
];

/// The number of times that the scripts contain a text.
fn occurrences(text: &str) -> usize {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/redis/src");
    let entries = |folder: &Path| folder.read_dir().into_iter().flatten().map(|entry| entry.expect("an entry").path());
    let folders = entries(&source);
    let files =
        folders.flat_map(|folder| entries(&folder)).filter(|file| file.extension().is_some_and(|it| it == "lua"));
    let sources = files.map(|file| std::fs::read_to_string(file).expect("a text"));
    sources.map(|source| source.matches(text).count()).sum()
}

/// Runs the comparison of the stores in another process, because scripts are read only once.
fn compare(bug: Option<(&str, &str)>, seed: u64) -> Output {
    Command::new(std::env::current_exe().expect("the path of this program"))
        .args(["--exact", "store::differential::the_memory_store_and_the_redis_store_agree"])
        .envs(bug.map(|(correct, wrong)| ("RECADERO_TEST_BUG", format!("{correct} => {wrong}"))))
        .env("RECADERO_DIFF_SEED", seed.to_string())
        .output()
        .expect("the test program starts")
}

fn assert_agrees(seed: u64) {
    let output = compare(None, seed);
    let report = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "the comparison fails without a bug, with seed {seed}:\n{report}");
}

#[test]
fn every_bug_in_a_script_can_be_inserted() {
    for (_, correct, _) in [
        BUGS,
        BATCH_BUGS,
        CLOCK_BUGS,
        TIMEOUT_BUGS,
        CHAT_BUGS,
        BORROWING_BUGS,
        POSTPONEMENT_BUGS,
        JOURNAL_BUGS,
        VISIT_BUGS,
    ]
    .concat()
    {
        assert_eq!(occurrences(correct), 1, "{correct}");
    }
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found() {
    let seeds: Vec<u64> =
        MUTATION_SEEDS.into_iter().chain((1..=SEEDS_MAX).filter(|it| !MUTATION_SEEDS.contains(it))).collect();
    assert_found(BUGS, &seeds);
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_in_batches() {
    assert_found(BATCH_BUGS, &seeds_of(Profile::Batches));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_when_the_clock_steps() {
    assert_found(CLOCK_BUGS, &seeds_of(Profile::ClockSteps));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_with_chat_channels() {
    assert_found(CHAT_BUGS, &seeds_of(Profile::Chat));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_with_timeouts_of_endpoints() {
    assert_found(TIMEOUT_BUGS, &seeds_of(Profile::Timeouts));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_with_borrowed_memory() {
    assert_found(BORROWING_BUGS, &seeds_of(Profile::Borrowing));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_with_postponed_lanes() {
    assert_found(POSTPONEMENT_BUGS, &seeds_of(Profile::Postponements));
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_with_an_archive() {
    assert_found(JOURNAL_BUGS, &[seeds_of(Profile::UnbatchedArchive), seeds_of(Profile::Archive)].concat());
}

#[test]
#[ignore = "takes some minutes"]
fn every_bug_in_a_script_is_found_in_what_is_due() {
    assert_found(VISIT_BUGS, &seeds_of(Profile::Visits));
}

fn seeds_of(profile: Profile) -> Vec<u64> {
    profile.seeds().take(SEEDS_MAX as usize).collect()
}

fn assert_found(bugs: &[Bug], seeds: &[u64]) {
    let checked: BTreeMap<u64, OnceLock<()>> =
        bugs.iter().map(|(seed, ..)| seed).chain(seeds).map(|seed| (*seed, OnceLock::new())).collect();
    let missed = in_parallel(bugs, |&(first, correct, wrong)| {
        let mut seeds = std::iter::once(&first).chain(seeds.iter().filter(|seed| **seed != first));
        let found = seeds.find(|seed| !compare(Some((correct, wrong)), **seed).status.success());
        // Otherwise any failure, such as a Redis that does not start, would count as a bug that was found.
        if let Some(seed) = found {
            checked[seed].get_or_init(|| assert_agrees(*seed));
        }
        println!("{found:?} {correct}");
        found.is_none().then_some(correct)
    });
    assert_eq!(missed, [] as [&str; 0], "the comparison misses these bugs");
}

/// Visits the items on all processors, and returns the results that there are. A comparison uses one at a time.
fn in_parallel<T: Sync, R: Send>(items: &[T], visit: impl Fn(&T) -> Option<R> + Sync) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let work = || std::iter::from_fn(|| items.get(next.fetch_add(1, Ordering::Relaxed))).filter_map(&visit).collect();
    std::thread::scope(|scope| {
        let threads = std::thread::available_parallelism().map_or(1, usize::from) + 1;
        let threads: Vec<ScopedJoinHandle<'_, Vec<R>>> = (0..threads).map(|_| scope.spawn(work)).collect();
        threads.into_iter().flat_map(|thread| thread.join().expect("a comparison does not panic")).collect()
    })
}
