-- Counts failures in the window of the error quota, which `endpoint_state` describes.
--@include health/endpoint_state health/pace
--@records attempt failure scope
--@constants TOKEN_FAILURE_INTERVAL_MS
local ErrorQuota = {}

-- Records whose failures disable an endpoint. The field `quota_shares` of its hash has the enable epoch that the disabling
-- begins, and then the id of each endpoint with its number of failures, all separated by spaces.
function ErrorQuota.record_shares(endpoint, window)
  local counts, words = {}, {decimal(endpoint.enable_epoch + 1)}
  for _, failure in ipairs(call('ZRANGE', window, 0, -1)) do
    local id = string.match(failure, FAILURE_ENDPOINT)
    counts[id] = (counts[id] or 0) + 1
  end
  for id, count in pairs(counts) do words[#words + 1] = id .. ' ' .. count end
  call('HSET', endpoint.key, 'quota_shares', table.concat(words, ' '))
end

-- Adds a failure to the window of the error quota. Returns whether the window now holds too many. When the count passes
-- half of the quota, records a warning, at most one per window.
function ErrorQuota.exceeds_quota(lane, request)
  local endpoint, attempt = lane.endpoint, read_attempt(lane.attempt)
  endpoint.counted_failures, endpoint.changed = endpoint.counted_failures + 1, true
  if request.is_429 == 1 then
    local pause_ms = math.max(request.retry_delay_ms + request.spread_ms, request.retry_after_ms)
    Pace.record_429(endpoint, Pace.throttling_of(endpoint), pause_ms, request.is_last_attempt == 1)
  else
    Pace.record_failure(endpoint)
  end
  local owner = EndpointState.quota_owner(endpoint)
  local failure = make_failure(endpoint_id(endpoint), lane_name(lane), attempt.seq, attempt.retry_cycle, attempt.number)
  call('ZADD', owner.failures, request.ended_ms, failure)
  call('ZREMRANGEBYSCORE', owner.failures, '-inf', now - policy.quota_window_ms)
  local count = call('ZCARD', owner.failures)
  if count > policy.quota_limit then
    ErrorQuota.record_shares(endpoint, owner.failures)
    return true
  end
  if count == math.floor(policy.quota_limit / 2) + 1 then
    local warned_ms = tonumber(call('HGET', owner.key, 'warned_ms') or -policy.quota_window_ms)
    if warned_ms + policy.quota_window_ms <= now then
      call('HSET', owner.key, 'warned_ms', now_text)
      local owner_id = owner == endpoint and endpoint_id(endpoint) or workspace_id(owner)
      if not Outbox.is_suppressed(endpoint.workspace.partition, 1) then
        local id = 'warning-' .. owner_id .. '-' .. now_text
        Outbox.record_notice(id, 'endpoint.warning', endpoint, '', 'quota', count, now_text, 'quota')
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
