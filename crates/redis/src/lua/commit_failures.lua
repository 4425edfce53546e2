-- Records the outcomes of attempts, of which at least one failed or was made to a disabled endpoint.
--
-- ARGV[4]  per lane the record `commit_request`
-- ARGV[5…] per lane the row for the attempts log: the record `row` from `seq` on, and a line with its details; then
--          per batch the record `batch` and, if it was delivered, the rows of its followers
-- Returns the same as `commit`, but no result is empty.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled
--@keys workspace key failures configs audit
--@keys endpoint key log failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@records commit_request scope failure
--@include dropped endpoint_state audit subscription release
--@constants TOKEN_FAILURE_INTERVAL_MS DISABLED_EXHAUSTED

-- Interrupts a gentle start and halves its pace.
local function slow_down(endpoint)
  local health, interval_us = endpoint.health, token_interval_us(endpoint.health)
  local steady_ms = math.min(STEADY_MS * 2 ^ math.min(health.start_failures, 16), STEADY_MS_MAX)
  health.start_pace, health.start_delivered = math.max(1, math.floor(health.start_pace / 2)), 0
  health.steady_until_ms, health.start_failures = now + steady_ms, health.start_failures + 1
  renew_tokens(endpoint, interval_us)
  health.taken_until_us = math.max(health.taken_until_us, (now + PAUSE_MS) * 1000)
end

-- Adds a failure to the window of the error quota. Returns whether the window now holds too many. When the count passes
-- half of the quota, records a warning, at most one per window.
local function exceeds_quota(lane, attempt, ended_ms)
  local endpoint = lane.endpoint
  endpoint.counted_failures, endpoint.changed = endpoint.counted_failures + 1, true
  if endpoint.is_restricted == 1 and health_of(endpoint).start_pace > 0 then
    slow_down(endpoint)
    save_health(endpoint)
  end
  local owner = quota_owner(endpoint)
  local failure = make_failure(endpoint_id(endpoint), lane_name(lane), attempt.seq, attempt.retry_cycle, attempt.number)
  call('ZADD', owner.failures, ended_ms, failure)
  call('ZREMRANGEBYSCORE', owner.failures, '-inf', now - policy.quota_window_ms)
  local count = call('ZCARD', owner.failures)
  if count > policy.quota_limit then return true end
  if count == math.floor(policy.quota_limit / 2) + 1 then
    local warned_ms = tonumber(call('HGET', owner.key, 'warned_ms') or -policy.quota_window_ms)
    if warned_ms + policy.quota_window_ms <= now then
      call('HSET', owner.key, 'warned_ms', now_text)
      local owner_id = owner == endpoint and endpoint_id(endpoint) or workspace_id(owner)
      if not is_suppressed(endpoint.workspace.partition, 1) then
        record_notice('warning-' .. owner_id .. '-' .. now_text, 'endpoint.warning', endpoint, '', 'quota', count, now_text)
      end
    end
  end
  return false
end

-- Whether a failure of the endpoint has counted within the last minute. A failing token server does not count again then.
local function has_recent_failure(endpoint, ended_ms)
  local interval_ms = math.min(TOKEN_FAILURE_INTERVAL_MS, policy.quota_window_ms)
  local id = endpoint_id(endpoint)
  -- The window holds few failures: when it has too many, it loses those of the disabled endpoint.
  local failures = call('ZRANGEBYSCORE', quota_owner(endpoint).failures, ended_ms - interval_ms + 1, '+inf')
  for i = 1, #failures do
    local failed = string.match(failures[i], FAILURE_ENDPOINT)
    if failed == id then return true end
  end
  return false
end

-- Drops the head after its last attempt.
local function drop_head(lane)
  local endpoint = lane.endpoint
  local event = drop_event(lane, true, 'retries', true)
  if call('ZCARD', endpoint.workspace.partition.outbox) < policy.outbox_entries then
    local id, restored_ms = 'dropped-' .. endpoint_id(endpoint) .. '-' .. event.seq, dropped_list(endpoint).restored_ms
    -- A restored event can be dropped a second time.
    if restored_ms > 0 then id = id .. '-' .. decimal(restored_ms) end
    record_notice(id, 'event.dropped', endpoint, event.id, 'retries', '', now_text)
  else
    count_drops(endpoint, 'retries', 1)
  end
end

-- The endpoint is failing, so only one lane makes attempts: this one, unless there is a prober already. The receiver may
-- have asked for a pause.
local function start_probing(lane, ended_ms, retry_after_ms)
  local health = health_of(lane.endpoint)
  if health.is_probing == 0 then health.is_probing, health.prober, health.not_before_ms = 1, lane.id, 0 end
  if retry_after_ms > 0 then health.not_before_ms = math.max(health.not_before_ms, ended_ms + retry_after_ms) end
  save_health(lane.endpoint)
end

-- Records an attempt that should find out whether a disabled endpoint has recovered. If it has failed, returns when the next
-- one follows, or 0.
local function record_recovery(lane, has_failed)
  local endpoint = lane.endpoint
  if not has_failed then
    enable(endpoint, 'recovered')
    audit_automatic(endpoint, 'recovery', 'endpoint_enabled')
    release_lanes(endpoint, true)
    return 0
  end
  lane.is_tried = 1
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms')
  health_of(endpoint).failed_recoveries = endpoint.health.failed_recoveries + 1
  schedule_recovery(endpoint, fields[1], tonumber(fields[2]))
  return endpoint.health.not_before_ms
end

-- Records a batch that is split. Its head keeps its attempt, and makes it again at once.
local function record_split(lane, request)
  local attempt = read_attempt(lane.attempt)
  attempt.retry_cycle = attempt.retry_cycle + 1
  lane.attempt, lane.is_tried = pack_attempt(attempt), RETRIED_EARLY
  if request.scope ~= SCOPE_EVENT and lane.endpoint.enable_epoch == request.enable_epoch then start_probing(lane, now, 0) end
end

-- Records a failed attempt of a lane's head. Returns `is_disabled` of the result, 1 if the event was dropped, the time
-- of the retry or 0, and whether the lane waits for it. It does not if the endpoint has changed since the attempt and no
-- longer wants the event. Such an event is not held either.
local function record_failure(lane, request)
  local endpoint = lane.endpoint
  local ended_ms = now - request.ended_ago_ms
  local counts = request.enable_epoch == endpoint.enable_epoch
  local is_disabled, is_dropped = 0, 0
  local attempt = read_attempt(lane.attempt)
  lane.attempt, lane.is_tried = make_attempt(attempt.token, attempt.seq, attempt.retry_cycle, attempt.number + 1), 1
  -- Attempts that overlap with one that has counted fail for the same reason.
  local is_first = lane.failures_at_lease == endpoint.counted_failures
  if is_first and request.scope == SCOPE_TOKEN_SERVER and has_recent_failure(endpoint, ended_ms) then
    is_first = false
  end
  if counts and request.scope == SCOPE_GONE then
    disable(endpoint, 'gone')
    audit_automatic(endpoint, 'gone', 'endpoint_disabled')
    is_disabled = 1
  elseif counts and is_first and exceeds_quota(lane, attempt, ended_ms) then
    disable(endpoint, 'quota')
    audit_automatic(endpoint, 'quota', 'endpoint_disabled')
    is_disabled = 1
  elseif counts and (request.scope == SCOPE_ENDPOINT or request.scope == SCOPE_TOKEN_SERVER) then
    start_probing(lane, ended_ms, request.retry_after_ms)
  end
  local holds = request.holds == 1 and policy.may_hold == 1
  if request.is_last_attempt == 1 and not holds then
    drop_head(lane)
    is_dropped = 1
  elseif counts and is_disabled == 0 then
    local has_changed = request.config_version ~= endpoint.config_version or lane.state == LEASED_BEFORE_ERASURE
    local waits = not has_changed or wants_head(config_of(endpoint), lane)
    if holds and waits then
      disable(endpoint, 'exhausted')
      audit_automatic(endpoint, 'exhausted', 'endpoint_disabled')
      return DISABLED_EXHAUSTED, 0, 0, false
    end
    local not_before_ms = endpoint.is_restricted == 1 and health_of(endpoint).not_before_ms or 0
    return 0, 0, math.max(not_before_ms, ended_ms + request.retry_delay_ms), waits
  end
  return is_disabled, is_dropped, 0, false
end
--@include commit
return commit_all()
