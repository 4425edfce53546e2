//! Deliberate bugs in the Lua scripts, which the comparison with the memory store must find.
//!
//! After you add or change one, run `tests/tools/find-seeds --new`.

use std::path::Path;

use super::profile::Profile;

pub struct Bug {
    correct: &'static str,
    wrong: &'static str,
    /// The profiles in which a search looks for it.
    pub profiles: &'static [Profile],
}

impl Bug {
    /// The value of `RECADERO_TEST_BUG` that inserts it.
    pub fn replacement(&self) -> String {
        format!("{} => {}", self.correct, self.wrong)
    }

    /// The same on one line.
    pub fn name(&self) -> String {
        self.replacement().replace('\n', "\\n").trim_end().to_owned()
    }
}

pub fn all() -> Vec<Bug> {
    let mut bugs = Vec::new();
    for &(profiles, changes) in GROUPS {
        bugs.extend(changes.iter().map(|&(correct, wrong)| Bug { correct, wrong, profiles }));
    }
    bugs
}

/// A text that occurs in exactly one place, and the wrong text in its place.
type Change = (&'static str, &'static str);

const GROUPS: &[(&[Profile], &[Change])] = &[
    (&[Profile::Plain, Profile::Batches], BUGS),
    (&[Profile::Batches], BATCH_BUGS),
    (&[Profile::LongBacklogs], LONG_BACKLOG_BUGS),
    (&[Profile::Healthy], HEALTHY_BUGS),
    (&[Profile::ClockSteps], CLOCK_BUGS),
    (&[Profile::Chat], CHAT_BUGS),
    (&[Profile::Throttled], FOUND_PACE_BUGS),
    (&[Profile::Delays], DELAY_BUGS),
    (&[Profile::Timeouts], TIMEOUT_BUGS),
    (&[Profile::Borrowing], BORROWING_BUGS),
    (&[Profile::Postponements], POSTPONEMENT_BUGS),
    (&[Profile::Archive, Profile::UnbatchedArchive], JOURNAL_BUGS),
    (&[Profile::Visits], VISIT_BUGS),
    (&[Profile::Moves], MOVE_BUGS),
    (&[Profile::Addresses], ADDRESS_BUGS),
    (&[Profile::Spill], SPILL_BUGS),
    (&[Profile::Incidents], INCIDENT_BUGS),
    (&[Profile::Replays], REPLAY_BUGS),
];

const REPLAY_BUGS: &[Change] = &[
    ("if args.replay and not is_next_replay(endpoint, args.replay) then", "if false then"),
    ("local other_seq = waiting_copy_of(endpoint, event)", "local other_seq = nil"),
    ("if position == 0 then return is_leased(lane) end", "if position == 0 then return false end"),
    ("if events[1].resent == 0 then return false end", ""),
    ("event.seq = former.seq", ""),
    ("former.reason, former.dropped_ms)", "former.reason, now)"),
    ("if Dropped.original_seq_of(event) == former.seq then", "if false then"),
];

const INCIDENT_BUGS: &[Change] = &[
    ("if stored == args.record then return true end", ""),
    ("+ 1 ~= args.version then return false end", "+ 1 > args.version then return false end"),
    ("decimal(lane.due_ms - lost_lease_ms)", "decimal(lane.due_ms)"),
    ("now - published_ms >= WAIT_KEPT_FROM_MS", "now - published_ms > WAIT_KEPT_FROM_MS"),
    ("' ' .. body_id .. waited", "' ' .. body_id"),
    ("ipairs(is_for_owner and PEOPLE_CHANNELS or {})", "ipairs({})"),
];

const SPILL_BUGS: &[Change] = &[
    ("if endpoint.spilled_from ~= args.after + 1 then", "if endpoint.spilled_from == 0 then"),
    ("~= args.erased_ms then return nil end", "== '' then return nil end"),
    ("if absent > 0 and args.reason then", "if false then"),
    ("  endpoint.spilled_from = event.seq\n", ""),
    ("if event.at_ms < args.since_ms or event.at_ms >= args.until_ms then return false end", ""),
    ("if endpoint.spilled_from > 0 then return archived_reply{} end", ""),
    ("rules.may_spill = kept_ms >= rules.age_ms", "rules.may_spill = false"),
];

const ADDRESS_BUGS: &[Change] = &[
    ("if id and call('HEXISTS', partition.notices, id) == 0 then", "if id then"),
    ("in ipairs(PEOPLE_CHANNELS) do call('HDEL'", "in ipairs({'slack', 'teams', 'webhook'}) do call('HDEL'"),
];

const MOVE_BUGS: &[Change] = &[
    ("if event and event.seq > highest then", "if event and not found then"),
    ("or lane.waiting_events > 1 + lane.followers end", "or lane.waiting_events > 1 end"),
    ("(Moves.can_move_from(source) or is_leased(source))", "Moves.can_move_from(source)"),
    ("if has_failed_head and adds_lanes and may_send(endpoint) then", "if false then"),
    ("  newest.first_seq = event.seq\n", ""),
    ("if target.state == IDLE then set_state(target, HELD) end", "if target.state == IDLE then make_ready(target) end"),
    ("if source.waiting_events == 0 then set_state(source, IDLE) end", ""),
    ("target.waiting_bytes + event.bytes", "target.waiting_bytes"),
    ("if event.resent == 1 then record_lane_of_copy(event, target) end", ""),
    ("if generations[i].busy == 0 then", "if true then"),
];

const BUGS: &[Change] = &[
    // append
    ("if workspace.is_outdated then return APPEND_OUTDATED end", ""),
    ("if seen[digest] == '' or seen[digest] == content then return APPEND_DUPLICATE end", ""),
    ("if seen[digest] then return APPEND_CONFLICT end", ""),
    ("then return APPEND_CONFLICT end", "then return APPEND_DUPLICATE end"),
    ("= digest, seen[digest]", "= digest, ''"),
    ("and outcome ~= APPEND_OUTDATED and outcome ~= APPEND_CONFLICT then", "and outcome == APPEND_STORED then"),
    ("and outcome ~= APPEND_CONFLICT then", "then"),
    (
        "if part_until ~= '' then return APPEND_PARTIAL end",
        "if part_until ~= '' then seen[digest] = content return APPEND_PARTIAL end",
    ),
    ("if is_stored or is_excluded == 0 then", "if true then"),
    ("if is_stored or is_excluded == 0 then", "if is_stored then"),
    ("if stored_until ~= part_after and not seen[digest] then", "if false then"),
    ("local fits_fast_path = pool == HEALTHY and endpoint", "local fits_fast_path = endpoint"),
    ("and endpoint.generations <= 1 and", "and"),
    ("if permits_left == 0 or not may_pre_lease(endpoint) then", "if permits_left == 0 then"),
    ("string.byte(args.wants_configs, target.number) ~= 1 or", ""),
    ("endpoint.events_bound <= policy.backlog_events", "endpoint.events_bound <= policy.backlog_events + 1"),
    ("math.floor(policy.backlog_bytes / SLACK_PARTS)", "0"),
    ("endpoint.bytes_bound <= policy.backlog_bytes", "endpoint.bytes_bound <= policy.backlog_bytes + 200"),
    // dropped
    ("if is_same then Dropped.delete(endpoint, event.id) else", "if true then Dropped.delete(endpoint, event.id) else"),
    // hand_over
    ("if is_leased(lane) then return handover_reply{result = HANDOVER_LEASED} end", ""),
    ("if seq and seq <= last_seq then heads", "if seq and seq < last_seq then heads"),
    ("lowest = math.min(lowest or seq, seq)", "lowest = math.max(lowest or seq, seq)"),
    ("reader.bytes + tonumber(bytes)", "0"),
    ("for i = 1, removed do Dropped.delete", "for i = 2, removed do Dropped.delete"),
    ("> limit or next_seq ~= nil", "> limit"),
    ("call('DEL', endpoint.drops)", "later_drops = {}"),
    ("DROP_SEQ)) > last_seq then", "DROP_SEQ)) > endpoint.last_seq then"),
    // enable and disable
    ("dropped = dropped, has_enabled = true}", "dropped = dropped}"),
    ("== 'manual' and SWITCH_NOTHING or SWITCH_REASON", "and SWITCH_NOTHING"),
    // restore
    ("if is_leased(lane) and not only_counts then", "if false then"),
    ("= entry.reason == 'discarded' or is_overtaken(event)", "= is_overtaken(event)"),
    ("if delivered[lane_of(event.contact, targets)] > event.seq then return true end", ""),
    ("if generations[i].first_seq <= event.seq then", "if true then"),
    ("waiting_events + restored < events_max", "true"),
    ("push_ahead(event.seq)", "push_ahead(0)"),
    ("seq_of(head) < oldest_seq then end_lease(lane) else", "seq_of(head) < oldest_seq then clear_head(lane) else"),
    ("while newest and seq_of(newest) > seq do", "while false do"),
    ("call('LREM', endpoint.drops, -1, drop)", ""),
    ("drops[i] = drop .. suffix", "drops[i] = drop"),
    ("math.max(event.at_ms, list.restored_ms)", "event.at_ms"),
    ("lane.delivered_below = delivered_below(lane)", "lane.delivered_below = read_attempt(lane.attempt).seq + 1"),
    ("delivered_below = seq + 1,", "delivered_below = 1,"),
    ("if entry.reason ~= 'discarded' then count_gone", "if true then count_gone"),
    // lost events
    ("if is_filling and list.is_filling == 0 then", "if is_filling then"),
    ("if list.full_warned_ms > 0 and list.full_epoch", "if false and list.full_epoch"),
    ("not is_late or not may_send(endpoint)", "waiting == 0"),
    ("if loss.is_told == 1 or endpoint.is_evicted", "if endpoint.is_evicted"),
    ("event.seq <= loss.last_seq or loss.epoch == epoch and", "false and"),
    // endpoints that are behind
    ("args.is_behind and can_be_behind(endpoint)", "can_be_behind(endpoint)"),
    ("interval_us = interval_us, deliveries", "deliveries"),
    ("in_failing_lanes = in_failing_lanes + lane.waiting_events", "in_failing_lanes = 0"),
    // what reports need
    ("counts[id] = (counts[id] or 0) + 1", "counts[id] = 1"),
    ("return last and is_failure(read_numbered_row(last).row)", "return false"),
    ("if list.events > list.discarded then return true end", ""),
    ("if not is_skip_or_test(rows[i]) then return nil end", "if i < #rows then return nil end"),
    ("swallowed.since_ms = math.min(swallowed.since_ms, first_ms)", "swallowed.since_ms = first_ms"),
    ("if DropWarnings.may_warn(swallowed.warned_ms) then", "if true then"),
    ("if list.gone > gone_before and DropWarnings.may_warn(list.eviction_warned_ms)", "if list.gone > gone_before"),
    // held events and warnings of drops
    ("if request.holds == 1 and is_wanted then", "if false then"),
    (
        "request.is_last_attempt == 1 and request.holds == 0",
        "request.is_last_attempt == 1 and (request.holds == 0 or lane.endpoint.is_enabled == 0)",
    ),
    ("(reason == 'quota' or reason == 'exhausted')", "reason == 'quota'"),
    (
        "if endpoint.is_enabled == 0 or not DropWarnings.may_warn(list.warned_ms)",
        "if not DropWarnings.may_warn(list.warned_ms)",
    ),
    ("if list.events == 0 then list.unwarned_since_ms = 0 end", ""),
    // seen
    ("call('HMGET', hashes[i], unpack(", "call('HMGET', hashes[math.max(i, 2)], unpack("),
    ("call('UNLINK', hashes[current + 1], ", "call('UNLINK', "),
    ("(now - ends_ms) / policy.dedupe_period_ms) + 1", "(now - ends_ms) / policy.dedupe_period_ms)"),
    // claim and lease
    ("retry_at_ms > now and wants_head(config_of(endpoint), lane)", "retry_at_ms > now"),
    ("if not is_free and not is_repeat then", "if not is_free then"),
    ("lane.due_ms <= request.takeover_until_ms or", "true or"),
    ("retry_cycle = previous.retry_cycle + 1", "retry_cycle = previous.retry_cycle"),
    ("elseif lane.enable_epoch == endpoint.enable_epoch then", "elseif true then"),
    ("if event.resent == 1 then return true end", ""),
    // commit
    ("lane.waiting_bytes - body_bytes", "lane.waiting_bytes"),
    ("lane.pool == previous_pool and", ""),
    ("set_pool(lane, HEALTHY)", ""),
    ("count_attempt(lane, request.duration_bucket, true, is_dropped)", ""),
    ("is_repeat and Outcomes.repeat_result(lane, token_of(request.attempt)) or LOST", "LOST"),
    ("if has_failed then lane.hour = add(lane.hour, FAILED_COUNTER, 1) end", ""),
    ("if saved_hour == hour then", "if false then"),
    // counts of conditions
    ("excluded = (excluded or 0) + args", "excluded = args"),
    // the fast path of deliveries
    ("elseif wants_next == 0 then", "elseif false then"),
    ("is_restricted == 0 and generations == 1", "is_restricted == 0"),
    ("delivered and pool == HEALTHY", "delivered"),
    ("math.max(0, waiting_bytes - body_bytes)", "waiting_bytes"),
    ("hour = with_attempts(key, hour, duration_bucket, 1)", ""),
    ("if not is_ready or is_enabled == 0 or", "if not is_ready or"),
    ("if not is_ready or is_enabled == 0 or is_restricted == 1 then", "if not is_ready or is_enabled == 0 then"),
    ("decimal(-partition.deliveries)", "0"),
    // failures and the error quota
    ("if count > policy.quota_limit then", "if count >= policy.quota_limit then"),
    ("'-inf', now - policy.quota_window_ms)", "'-inf', now - 2 * policy.quota_window_ms)"),
    ("if warned_ms + policy.quota_window_ms <= now then", "if true then"),
    ("attempt.retry_cycle, attempt.number + 1), 1", "attempt.retry_cycle, attempt.number), 1"),
    ("request.ended_ms + delay_ms", "now + delay_ms"),
    ("if not is_same_epoch then return 'late_failure' end", ""),
    ("if string.match(failures[i], FAILURE_ENDPOINT) == id then", "if true then"),
    ("Audit.record_automatic(endpoint, reason, 'endpoint_disabled')", ""),
    ("ended_ms - interval_ms + 1, '+inf'", "ended_ms + 1, '+inf'"),
    // lanes and their generations
    ("return endpoint.is_enabled == 1 and is_entitled(endpoint.workspace)", "return endpoint.is_enabled == 1"),
    ("return lane.pool == SUSPECT and partition.due_suspect or partition.due_healthy", "return partition.due_healthy"),
    ("while #list > 1 and list[1].busy == 0 do", "while #list > 1 do"),
    ("or is_newly_enabled and is_waiting(lane)", ""),
    ("args.disabled_reason and 0 or 1", "1"),
    ("if is_external_id_taken(endpoint, args.external_id) then return PUT_TAKEN end", ""),
    ("call('HDEL', endpoint.workspace.key, EXTERNAL_ID_PREFIX .. previous)", ""),
    // client certificates
    ("if not certificate or certificate == fields[2] then", "if not certificate then"),
    ("if expiry.warn_at_ms > now then", "if false then"),
    // health and pace
    ("if lane.failures_at_lease ~= lane.endpoint.counted_failures then return false end", ""),
    ("    if Health.is_after_prober(lane) then", "    if false then"),
    ("(position - 1) * 1000 / LANES_PER_SECOND", "0"),
    ("if request.retry_after_ms > 0 then", "if false then"),
    ("if request.scope == SCOPE_GONE then\n    Failures.disable", "if false then\n    Failures.disable"),
    ("if a.due_ms ~= b.due_ms then return a.due_ms < b.due_ms end", ""),
    ("if other ~= lane and is_leased(other) then", "if false then"),
    ("health.taken_until_us = taken_until_us + interval_us", "health.taken_until_us = taken_until_us"),
    ("health.taken_until_us - Health.token_interval_us(health)", "health.taken_until_us"),
    ("per_minute * 2, 0", "per_minute * 3, 0"),
    ("if health.start_pace > 1 then", "health.start_pace = math.max(health.start_pace, 2) do"),
    ("now + wait_ms <= disabled_ms + RECOVERY_MS_MAX", "true"),
    ("health.can_recover == 1 and (reason == 'quota' or reason == 'exhausted')", "health.can_recover == 1"),
    ("if policy.gentle_enable == 1 and sum_backlog(endpoint.lanes) > 0 then", "if policy.gentle_enable == 1 then"),
    ("if lane.state == WAITING_WITH_TOKEN and Generations.is_oldest(lane) then make_ready(lane) end", ""),
    // outages
    ("if Outage.is_excused(lane, request) then return 'excused_failure' end", ""),
    ("health.awaits_delivery == 1 or now < health.last_failure_ms", "now < health.last_failure_ms"),
    ("return charged and Health.has_failed_head(charged)", "return true"),
    ("health.witness ~= '' or Health.has_failed_head(lane) then", "health.witness ~= '' then"),
    ("math.max(not_before_ms, health.trial_ms)", "not_before_ms"),
    (
        "health.is_probing == 1 and not Health.waits_for_prober(lane) then",
        "health.is_probing == 1 and health.prober == lane.id then",
    ),
    ("  Health.dismiss_witness(lane.endpoint)\n  health.trial_ms = 0", ""),
    ("number > 1 or lane.is_tried == REPEATED", "number > 1"),
    // retrying and skipping
    ("if has_failed then lane.is_tried, lane.changed = RETRIED_EARLY, true end", ""),
    ("if not waits and not is_in_pause then", "if not waits then"),
    ("if not has_failed then return false end", ""),
    ("if args.changes_url then end_pause(endpoint) end", ""),
    ("if lane.is_tried ~= 0 then lane.is_tried, lane.changed = RETRIED_EARLY, true end", ""),
    (
        "lane.waiting_events == 0 or is_leased(lane) then return false end",
        "lane.waiting_events == 0 then return false end",
    ),
    ("Outbox.count_drops(lane.endpoint, 'discarded', 1)", ""),
    // notices
    ("Outbox.may_have_notice_url(endpoint.workspace, channel))", "true)"),
    // dropped events and kept payloads
    ("list.events - policy.dropped_events) end", "list.events) end"),
    ("if event and event.seq < oldest_seq then", "if event then"),
    ("if listed[i] or is_added[event.id] then", "if false then"),
    ("local left = (uses[i] or 0) - released[id]", "local left = 0"),
    ("reversed[i] = front[#front + 1 - i]", "reversed[i] = front[i]"),
    ("DroppedList.resize(endpoint, 1, event.bytes)", "DroppedList.resize(endpoint, 1, 0)"),
    ("if event.seq > highest then", "if highest == 0 then"),
    ("if waiting then return waiting.seq end", ""),
    ("end_seq = lane, position, seq end", "end_seq = lane, 0, seq end"),
    ("if seq == args.seq then", "if false then"),
    ("waits_for_older_lanes = not Generations.is_oldest(lane)", "waits_for_older_lanes = false"),
    // erasure
    ("if event.id ~= id or is_erased(event) then return false end", "if event.id ~= id then return false end"),
    ("if keep and not is_erased(event) then", "if keep then"),
    ("lane.state = LEASED_BEFORE_ERASURE", ""),
    ("request.row, request.body_bytes = without_contact(request.row), 0", ""),
    ("and lane.state == WAITING and lane.due_ms > now then make_ready(lane) end", "and false then end"),
    ("if last_attempt and contact_of(last_attempt) == logged_contact then", "if false then"),
    // maintenance
    ("if endpoint.workspace.deletes_payloads then", "if false then"),
    ("(lane.is_tried == 0 or not may_send(lane.endpoint))", "lane.is_tried == 0"),
    (".age_ms > now then", ".age_ms >= now - 60000 then"),
    ("if expires_ms > now then", "if true then"),
    ("if Retention.has_recent_row(endpoint, event.seq) then break end", ""),
    ("time_of(element) + log_age_ms > now", "time_of(element) + log_age_ms > now - 60000"),
    ("OldRows.keep_newest(endpoint.log_failures, policy.log_attempts)", ""),
    ("make_numbered_row(removed + i, rows[i])", "make_numbered_row(removed, rows[i])"),
    ("seq > after and not is_failure(elements[i])", "seq > after"),
    ("if age >= policy.log_payloads then return nil end", ""),
    ("local until_ms = now - retention_ms", "local until_ms = now"),
    ("call('HINCRBY', partition, INACTIVE_BACKLOG_PREFIX .. old_status, -count)", ""),
    // history and memory
    ("local kept_recent = math.min(kept, spare_recent)", "local kept_recent = 0"),
    ("call_with_all('RPUSH', endpoint.log_failures, failures)", ""),
    ("lane.kept_events - (excess - aside), true", "lane.kept_events, true"),
    ("inactive and unleased + dropped or 0", "unleased + dropped"),
    ("return number + count == removed + 1", "return true"),
    ("summary.contact_high, summary.contact_low = 0, 0", ""),
];

/// Bugs that only batches show.
const BATCH_BUGS: &[Change] = &[
    // a partial commit, a skipped member, and a split that counts as a failure of the head
    ("Successes.finish_events(lane, 1 + batch.followers,", "Successes.finish_events(lane, batch.followers,"),
    ("if room < 0 then return followers end", "if room < 0 then return {unpack(followers, 3)} end"),
    ("then return 'split' end", "then end"),
    // dropped members
    ("position = is_head and 0 or 1 + lane.followers", "position = is_head and 0 or 1"),
    ("if count > lane.followers then", "if true then"),
    // leases of followers
    ("if resent ~= head_resent then return followers end", ""),
    ("and lane.state == LEASED and lane.due_ms > now", "and lane.due_ms > now"),
    ("and endpoint.config_version == request.config_version", ""),
    // commits
    ("request.body_bytes + batch.follower_bytes", "request.body_bytes"),
    ("if lane.state ~= LEASED then forget_erased_followers", "if false then forget_erased_followers"),
    ("if shares_request(request.row) then", "if false then"),
    ("if request.batch.verdict ~= VERDICT_UNANSWERED then", "if false then"),
    ("request.ended_ms + request.repeat_delay_ms", "request.ended_ms"),
    ("attempt.retry_cycle = attempt.retry_cycle + 1", ""),
    ("duration_bucket, events or 1)", "duration_bucket, 1)"),
    // sizes
    ("is_split and size.splits < SPLITS_MAX and", "is_split and size.splits < 1 and"),
    ("2 * (batch.followers + 1)", "1"),
    ("if size.ceiling_until_ms > now and", "if false and"),
    (" and batch.verdict ~= VERDICT_UNANSWERED", ""),
    ("if is_too_large or size.accepted_bytes > 0 then", "if is_too_large then"),
    // the log
    ("and may_have_contact(list, first + i - 1, row) then", "then"),
    ("if list ~= endpoint.log or is_failure(first_row) then", "if false then"),
    ("if contact_of(row) == logged_contact then return true end", ""),
    ("tonumber(low, 16), events)", "tonumber(low, 16), 1)"),
];

/// Bugs that only long backlogs show.
const LONG_BACKLOG_BUGS: &[Change] = &[
    ("math.floor(policy.backlog_events / SLACK_PARTS)", "0"),
    ("if rest > 0 then is_warned =", "if true then is_warned ="),
    ("  emptied = emptied_lanes,\n}", "  emptied = {},\n}"),
];

/// Bugs of the fast paths that need many healthy endpoints.
const HEALTHY_BUGS: &[Change] = &[
    ("= attempt == delivered and pool", "= pool"),
    ("if not entitled[KEYS[workspace_at]] then return nil end", ""),
    ("local name = bodies .. body_id", "local name = bodies"),
];

/// Bugs that only a step of the clock shows.
const CLOCK_BUGS: &[Change] = &[
    ("= not clock.is_suspended and", "="),
    ("if lane.state == READY and due_ms > now then", "if false then"),
    ("set_state(lane, lane.state, now + limits.lease_ms)", ""),
    ("set_state(lane, WAITING, now + limits.retry_ms)", ""),
    ("health.taken_until_us > token_limit_ms * 1000", "false"),
    ("for i = 1, #late_notices do", "for i = 1, 0 do"),
    ("local number = math.max(minute, last + 1)", "local number = minute"),
];

/// Bugs that only chat channels show.
const CHAT_BUGS: &[Change] = &[
    ("if request.scope == SCOPE_BUSY_CHANNEL then", "if false then"),
    ("math.max(workspace.interval_us, chat.interval_us)", "chat.interval_us"),
    ("call('HDEL', endpoint.key, 'chat_rate')", ""),
];

/// Bugs that only receivers with many 429s show.
const FOUND_PACE_BUGS: &[Change] = &[
    ("if request.is_429 == 1 then", "if false then"),
    ("and now <= throttling.at_ms + window_ms", ""),
    ("if health.start_pace == 0 or Health.has_found_pace(health) then", "if health.start_pace == 0 then"),
    ("throttling.pause_ms + AFTER_PAUSE_MS", "0"),
    ("and now < provoked_ms + policy.provoked_for_ms", ""),
    ("return has_delivered and (", "return ("),
    ("and Pace.throttling_of(endpoint).has_dropped == 0 then", "then"),
    ("if begins_refusal and Pace.is_recent(throttling) then", "if Pace.is_recent(throttling) then"),
    ("and per_minute < health.refused_per_minute then", "and false then"),
];

/// Bugs that only a delay of hours shows.
const DELAY_BUGS: &[Change] = &[
    (" and elapsed_ms <= DELAY_LOOK_MS_MAX", ""),
    ("local counts = args.is_own and", "local counts ="),
    ("LONG_DELAY_MS and DropWarnings.may_warn(watch.warned_ms)", "LONG_DELAY_MS"),
];

/// Bugs that only timeouts of endpoints show.
const TIMEOUT_BUGS: &[Change] = &[
    ("set_state(lane, lane.state, now + args.duration_ms)", ""),
    ("or lane.attempt ~= args.attempt or", "or"),
    ("lane.due_ms > lease_end_ms and is_leased(lane)", "false"),
];

/// Bugs that only backlogs show which borrow.
const BORROWING_BUGS: &[Change] = &[
    ("and (not only_borrowed or events > policy.backlog_events or bytes > policy.backlog_bytes)", ""),
    ("and (not only_borrowed or bytes > policy.backlog_bytes)", ""),
    ("args.only_borrowed or is_inactive(endpoint)", "is_inactive(endpoint)"),
    ("elseif args.only_summaries then", "elseif false then"),
    ("call('HDEL', borrowers, path)", ""),
    ("if sum_backlog(endpoint.lanes) < events then", "if false then"),
    ("or bytes > BORROW_FACTOR * policy.backlog_bytes", ""),
];

/// Bugs that only postponed lanes show.
const POSTPONEMENT_BUGS: &[Change] = &[
    ("set_state(lane, WAITING, now + args.wait_ms)", ""),
    ("if args.may_lose_events then", "if true then"),
    (" is_postponed = Behind.is_postponed(endpoint),", ""),
];

/// Bugs that only an archive shows.
const JOURNAL_BUGS: &[Change] = &[
    ("swallowed.resent_ms = now", ""),
    ("is_first_part and not workspace.deletes_payloads and body", "is_first_part and body"),
    ("records[3] or 0", "0"),
    (" and args.position > position then", " then"),
    ("erased_ms = math.max(erased_ms, stored.until_ms)", ""),
    ("if policy.archives == 1 then journal_of_endpoint(endpoint, 'd ', drop .. ' ' .. RECORDS_COPIES_MARK) end", ""),
    ("'log_removed') or 0) + position", "'log_removed') and 0 or 0) + position"),
    ("if policy.archives == 1 then journal_rows(endpoint, rows, length) end", ""),
    ("if may_be_archived(workspace.partition) then", "if false then"),
    (" and not workspace.is_deleted then", " then"),
    ("is_deleted = deleted_version == routing_version", "is_deleted = deleted_version"),
    ("call('HSET', workspace.key, 'deleted_version', args.routing.version)", ""),
    ("if not call('ZSCORE', partition.workspaces, id) then", "if true then"),
    ("if records > 0 then add_gap(partition.key, since_ms, until_ms, records, '') end", ""),
    ("if workspace_of(elements[index]) == workspace then", "if workspace_of(elements[index]) then"),
    ("if partition.cuts > args.cuts then", "if false then"),
    ("if workspace ~= last_of and waiting then", "if false then"),
    (" or (identity or '0') ~= args.read.identity then", " then"),
    ("if partition.gap == args.gap then", "if true then"),
    ("if time_of(line) > stored.until_ms then", "if false then"),
    ("~= args.erased_ms then return archived_reply{} end", "== '' then return archived_reply{} end"),
    ("if not is_next_replay(endpoint, args.replay) or not has_room() then", "if not has_room() then"),
    (" or not has_room() then", " then"),
    ("if args.replay or #waiting_copies(endpoint, id) == 0 then", "if true then"),
    ("if earlier_seq == 0 then earlier_seq = event.seq end", ""),
    ("local earlier_seq = Dropped.original_seq_of(event)", "local earlier_seq = event.seq"),
    ("Dropped.record_requeued(endpoint, event.seq, event.seq, event)", ""),
    ("drop .. ' ' .. RECORDS_COPIES_MARK", "drop"),
    ("and is_in_dropped_list(archived) then", "then"),
    ("RECEIVED_PREFIX .. decimal(event.at_ms)", "RECEIVED_PREFIX .. now_text"),
    ("if lane.endpoint.is_enabled == 0 then return 'held' end", ""),
    ("if next_from(lane, seq) == seq then", "if next_from(lane, seq) then"),
    (" and read_drop(drop).id == id then", " and false then"),
    ("if not string.find(' ' .. event.unknown,", "if false and string.find(' ' .. event.unknown,"),
    ("has_spilled) and has_texts == 1", "has_spilled) and lane_count > 0"),
    ("if event.was_missed and policy.archives == 1 then", "if false then"),
];

/// Bugs that only maintenance without a sweep shows.
const VISIT_BUGS: &[Change] = &[
    (
        "if state == HELD or pool == SUSPECT or endpoint.workspace.deletes_payloads then",
        "if endpoint.workspace.deletes_payloads then",
    ),
    ("if state == HELD or is_stuck(lane) then request_visit(lane.endpoint) end", ""),
    ("ipairs(call('ZRANDMEMBER', due_healthy, SAMPLED_LANES))", "ipairs({})"),
    ("if first then plan(endpoint, math.max(", "if false then plan(endpoint, math.max("),
    ("if first_ms then plan(", "if false then plan("),
    ("plan(endpoint, expiry.warn_at_ms)", ""),
    ("if previous_plan ~= args.plan or args.retention ~= previous_retention then", "if false then"),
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

#[test]
fn every_bug_in_a_script_can_be_inserted() {
    for bug in all() {
        assert_eq!(occurrences(bug.correct), 1, "{}", bug.correct);
    }
}
