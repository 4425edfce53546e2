-- Records the classes of outcomes that are failures, or concern a disabled endpoint. See `outcomes`.
--@include dropped/discarding lease/successes health/outage dropped/dropped health/error_quota audit/audit
--@include lanes/subscription
--@records verdict
--@constants DISABLED_EXHAUSTED PROVOKED_WAIT_MS_MAX
local Failures = {}

-- Drops the head after its last attempt.
function Failures.drop_head(lane)
  local endpoint = lane.endpoint
  local event = Dropped.drop_head(lane, 'retries')
  if call('ZCARD', endpoint.workspace.partition.outbox) < policy.outbox_entries then
    local id, restored_ms = 'dropped-' .. endpoint_id(endpoint) .. '-' .. event.seq, DroppedList.of(endpoint).restored_ms
    -- A restored event can be dropped a second time.
    if restored_ms > 0 then id = id .. '-' .. decimal(restored_ms) end
    Outbox.record_notice(id, 'event.dropped', endpoint, event.id, 'retries', '', now_text)
  else
    Outbox.count_drops(endpoint, 'retries', 1)
  end
  if endpoint.is_restricted == 1 then
    local health = Health.of(endpoint)
    if health.is_probing == 1 and health.prober == lane.id then
      health.prober = ''
      Health.choose_prober(endpoint)
    end
    Health.end_start_if_empty(endpoint)
    Health.save(endpoint)
  end
end

-- Disables an endpoint because of a failed attempt. The reason is also the actor in the audit log.
function Failures.disable_after_failure(endpoint, reason)
  EndpointState.disable(endpoint, reason)
  Audit.record_automatic(endpoint, reason, 'endpoint_disabled')
end

-- Whether the head is still to be sent. The endpoint may have changed during the attempt, or the event been erased.
function Failures.is_still_wanted(lane, request)
  local has_changed = request.config_version ~= lane.endpoint.config_version or may_have_missed_erasure(lane)
  return not has_changed or wants_head(config_of(lane.endpoint), lane)
end

-- The head has used an attempt. After its last one it is dropped, unless it is held. Returns whether it was dropped.
function Failures.use_attempt(lane, request)
  local attempt = read_attempt(lane.attempt)
  lane.attempt, lane.is_tried = make_attempt(attempt.token, attempt.seq, attempt.retry_cycle, attempt.number + 1), 1
  local is_dropped = request.is_last_attempt == 1 and request.holds == 0
  if is_dropped then Failures.drop_head(lane) end
  count_attempt(lane, request.duration_bucket, true, is_dropped)
  return is_dropped
end

-- The end of a delay after the attempt, or of a longer pause of the endpoint.
function Failures.retry_time(endpoint, request, delay_ms)
  local not_before_ms = endpoint.is_restricted == 1 and Health.of(endpoint).not_before_ms or 0
  return math.max(not_before_ms, request.ended_ms + delay_ms)
end

-- The head keeps its attempt, and makes it again at this time, or at once. Returns the effect.
function Failures.repeat_attempt(lane, request, retry_at_ms)
  local attempt = read_attempt(lane.attempt)
  attempt.retry_cycle = attempt.retry_cycle + 1
  lane.attempt, lane.is_tried = pack_attempt(attempt), retry_at_ms and REPEATED or RETRIED_EARLY
  return {retry_at_ms = retry_at_ms, is_unwanted = retry_at_ms and not Failures.is_still_wanted(lane, request)}
end

-- A disabled endpoint has delivered an event, which enables it.
function Failures.record_recovery(lane, request)
  local endpoint = lane.endpoint
  Successes.finish_delivered(lane, request)
  -- The attempt began before the discard, whose events must not follow it.
  if discard_of(endpoint) then return {} end
  EndpointState.enable(endpoint, 'recovered')
  Audit.record_automatic(endpoint, 'recovery', 'endpoint_enabled')
  release_lanes(endpoint, true)
  return {is_recovered = true}
end

-- A disabled endpoint has not recovered. This uses no attempt.
function Failures.record_failed_recovery(lane, request)
  local endpoint = lane.endpoint
  set_pool(lane, SUSPECT)
  lane.is_tried = 1
  count_attempt(lane, request.duration_bucket, true, false)
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms')
  Health.of(endpoint).failed_recoveries = endpoint.health.failed_recoveries + 1
  EndpointState.schedule_recovery(endpoint, fields[1], tonumber(fields[2]))
  if endpoint.health.is_probing == 0 then return {} end
  return {retry_at_ms = endpoint.health.not_before_ms}
end

-- A batch is split. That is no evidence of an outage, because its size may be the only cause.
function Failures.record_split(lane, request)
  if request.batch.verdict ~= VERDICT_UNANSWERED then return Failures.repeat_attempt(lane, request, nil) end
  set_pool(lane, SUSPECT)
  return Failures.repeat_attempt(lane, request, request.ended_ms + request.repeat_delay_ms)
end

-- The head has failed, but uses neither an attempt nor the quota. Returns the effect.
function Failures.repeat_uncharged(lane, request, delay_ms)
  count_attempt(lane, request.duration_bucket, true, false)
  return Failures.repeat_attempt(lane, request, Failures.retry_time(lane.endpoint, request, delay_ms))
end

-- An attempt has failed in an outage for which another lane pays.
function Failures.record_excused_failure(lane, request)
  set_pool(lane, SUSPECT)
  Outage.note_excused(lane, request)
  if request.evidence == EVIDENCE_CONCLUSIVE then Outage.pause_endpoint(lane, request) end
  local is_provoked = request.is_429 == 1 and Pace.is_still_provoked(lane.endpoint)
  local effect = Failures.repeat_uncharged(lane, request, is_provoked and request.first_provoked_wait_ms or request.repeat_delay_ms)
  effect.is_excused = true
  return effect
end

-- Our pace has provoked a 429. It lowers the pace, and the endpoint pauses briefly.
function Failures.record_provoked_429(lane, request)
  local endpoint = lane.endpoint
  set_pool(lane, SUSPECT)
  local throttling = Pace.throttling_of(endpoint)
  if Health.of(endpoint).is_probing == 0 then throttling.provoked_ms = now end
  local wait_ms = math.min(request.first_provoked_wait_ms + now - throttling.provoked_ms, PROVOKED_WAIT_MS_MAX)
  Pace.record_429(endpoint, throttling, math.max(wait_ms, request.retry_after_ms), false)
  Outage.pause_endpoint(lane, request)
  local effect = Failures.repeat_uncharged(lane, request, wait_ms)
  effect.is_provoked = true
  return effect
end

-- An attempt has failed that began before the endpoint was disabled or enabled. It says nothing about the endpoint.
function Failures.record_late_failure(lane, request)
  set_pool(lane, SUSPECT)
  return {is_dropped = Failures.use_attempt(lane, request)}
end

-- An attempt has failed, and its event is charged for it. A busy chat channel only makes it wait.
function Failures.record_failure(lane, request)
  local endpoint, effect = lane.endpoint, {}
  set_pool(lane, SUSPECT)
  if request.scope == SCOPE_BUSY_CHANNEL then
    Outage.pause_endpoint(lane, request)
    return Failures.repeat_uncharged(lane, request, request.repeat_delay_ms)
  end
  if request.scope == SCOPE_GONE then
    Failures.disable_after_failure(endpoint, 'gone')
    effect.is_disabled = 1
  elseif ErrorQuota.counts_in_quota(lane, request) and ErrorQuota.exceeds_quota(lane, request) then
    Failures.disable_after_failure(endpoint, 'quota')
    effect.is_disabled = 1
  elseif request.evidence == EVIDENCE_CONCLUSIVE then
    Outage.pause_endpoint(lane, request)
  else
    Outage.note_charged(lane, request)
  end
  effect.is_dropped = Failures.use_attempt(lane, request)
  if effect.is_dropped or effect.is_disabled then return effect end

  local is_wanted = Failures.is_still_wanted(lane, request)
  if request.holds == 1 and is_wanted then
    Failures.disable_after_failure(endpoint, 'exhausted')
    return {is_disabled = DISABLED_EXHAUSTED}
  end
  local delay_ms = request.retry_delay_ms
  if request.spread_ms > 0 and Pace.throttling_of(endpoint).has_dropped == 0 then delay_ms = delay_ms + request.spread_ms end
  return {retry_at_ms = Failures.retry_time(endpoint, request, delay_ms), is_unwanted = not is_wanted}
end
