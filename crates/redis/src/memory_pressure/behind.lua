-- Whether an endpoint is behind because of its own rate or receiver. The rule is that of `memory_pressure::behind`.
--@include lanes/backlog logs/attempts_log
--@records attempt postponement
--@constants BEHIND_AFTER_US BEHIND_ROWS POSTPONEMENT_MS_MAX ROW_DURATION_MS
local Behind = {}

-- Returns the receiver's shortest time for an event in microseconds, and the most events in a request, from the last
-- deliveries.
function Behind.best_delivery(endpoint)
  local rows = math.min(BEHIND_ROWS, policy.log_attempts)
  if rows == 0 then return 0, 1 end
  local receiver_us, per_request = math.huge, 1
  for _, row in ipairs(call('LRANGE', endpoint.log, -rows, -1)) do
    local duration_ms = tonumber(string.match(row, ROW_DURATION_MS))
    if duration_ms and not is_failure(row) and not is_skip_or_test(row) then
      local events = tonumber(string.match(row, ROW_BATCH_EVENTS) or 1)
      receiver_us = math.min(receiver_us, math.floor(duration_ms * 1000 / events))
      per_request = math.max(per_request, events)
    end
  end
  return receiver_us < math.huge and receiver_us or 0, per_request
end

function Behind.can_be_behind(endpoint, events)
  if policy.evict_behind == 0 or events == 0 or not may_send(endpoint) or is_inactive(endpoint) then return false end
  return true
end

-- Whether the backlog takes too long because of the receiver, or of this time between two requests. All lanes must be loaded.
function Behind.is_too_slow(endpoint, interval_us)
  local events, longest_lane, in_failing_lanes = sum_backlog(endpoint.lanes), 0, 0
  for _, lane in ipairs(endpoint.lanes) do
    longest_lane = math.max(longest_lane, lane.waiting_events)
    if lane.pool == SUSPECT then in_failing_lanes = in_failing_lanes + lane.waiting_events end
  end
  local receiver_us, per_request = Behind.best_delivery(endpoint)
  local by_rate_us = math.floor(events / per_request) * interval_us
  return 2 * in_failing_lanes > events or math.max(longest_lane * receiver_us, by_rate_us) > BEHIND_AFTER_US
end

-- An inactive endpoint is not behind. All of its lanes must be loaded.
function Behind.is_behind(endpoint)
  if not Behind.can_be_behind(endpoint, (sum_backlog(endpoint.lanes))) then return false end
  local interval_us = 0
  if endpoint.is_restricted == 1 then
    local health = Health.of(endpoint)
    interval_us = Health.has_found_pace(health) and Health.token_interval_us(health) or health.interval_us
  end
  return Behind.is_too_slow(endpoint, interval_us)
end

-- Whether an egress outage has lately postponed an event that is still the head of its lane.
function Behind.is_postponed(endpoint)
  local text = Behind.can_be_behind(endpoint, (sum_backlog(endpoint.lanes))) and call('HGET', endpoint.key, 'postponed')
  local postponement = text and read_postponement(text)
  if not postponement or math.abs(now - postponement.at_ms) >= POSTPONEMENT_MS_MAX then return false end
  for _, lane in ipairs(endpoint.lanes) do
    if lane.attempt ~= NO_ATTEMPT and read_attempt(lane.attempt).seq == postponement.seq then return true end
  end
  return false
end

-- Whether an endpoint can lose events when the intake is about to stop, although it is not inactive.
function Behind.is_behind_or_postponed(endpoint) return Behind.is_behind(endpoint) or Behind.is_postponed(endpoint) end
