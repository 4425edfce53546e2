-- Counts failures in the window of the error quota, which `endpoint_state` describes.
--@include health/endpoint_state
--@records failure scope
--@constants TOKEN_FAILURE_INTERVAL_MS
local ErrorQuota = {}

-- Interrupts a gentle start and halves its pace. A failure at the lowest pace is no sign of overload.
function ErrorQuota.slow_down(endpoint)
  local health, interval_us = endpoint.health, Health.token_interval_us(endpoint.health)
  if health.start_pace > 1 then
    local steady_ms = math.min(STEADY_MS * 2 ^ math.min(health.start_failures, 16), STEADY_MS_MAX)
    health.start_pace, health.start_delivered = math.floor(health.start_pace / 2), 0
    health.steady_until_ms, health.start_failures = now + steady_ms, health.start_failures + 1
  end
  Health.renew_tokens(endpoint, interval_us)
  health.taken_until_us = math.max(health.taken_until_us, (now + PAUSE_MS) * 1000)
end

-- Adds a failure to the window of the error quota. Returns whether the window now holds too many. When the count passes
-- half of the quota, records a warning, at most one per window.
function ErrorQuota.exceeds_quota(lane, attempt, ended_ms)
  local endpoint = lane.endpoint
  endpoint.counted_failures, endpoint.changed = endpoint.counted_failures + 1, true
  if endpoint.is_restricted == 1 and Health.of(endpoint).start_pace > 0 then
    ErrorQuota.slow_down(endpoint)
    Health.save(endpoint)
  end
  local owner = EndpointState.quota_owner(endpoint)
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
      if not Outbox.is_suppressed(endpoint.workspace.partition, 1) then
        local id = 'warning-' .. owner_id .. '-' .. now_text
        Outbox.record_notice(id, 'endpoint.warning', endpoint, '', 'quota', count, now_text)
      end
    end
  end
  return false
end

-- Whether a failure of the endpoint has counted within the last minute. A failing token server does not count again then.
function ErrorQuota.has_recent_failure(endpoint, ended_ms)
  local interval_ms = math.min(TOKEN_FAILURE_INTERVAL_MS, policy.quota_window_ms)
  local id = endpoint_id(endpoint)
  -- The window holds few failures: when it has too many, it loses those of the disabled endpoint.
  local failures = call('ZRANGEBYSCORE', EndpointState.quota_owner(endpoint).failures, ended_ms - interval_ms + 1, '+inf')
  for i = 1, #failures do
    local failed = string.match(failures[i], FAILURE_ENDPOINT)
    if failed == id then return true end
  end
  return false
end

-- Whether a failure counts. Attempts that overlap with one that has counted fail for the same reason.
function ErrorQuota.counts_in_quota(lane, request)
  if lane.failures_at_lease ~= lane.endpoint.counted_failures then return false end
  return request.scope ~= SCOPE_TOKEN_SERVER or not ErrorQuota.has_recent_failure(lane.endpoint, request.ended_ms)
end
