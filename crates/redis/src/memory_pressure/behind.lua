-- Reads what `memory_pressure::behind` needs to decide whether an endpoint is behind.
--@include lanes/backlog logs/attempts_log
--@records attempt postponement
--@constants BEHIND_ROWS POSTPONEMENT_MS_MAX ROW_DURATION_MS
local Behind = {}

function Behind.last_deliveries(endpoint)
  local rows, deliveries = math.min(BEHIND_ROWS, policy.log_attempts), {}
  if rows == 0 then return deliveries end
  for _, row in ipairs(call('LRANGE', endpoint.log, -rows, -1)) do
    local duration_ms = tonumber(string.match(row, ROW_DURATION_MS))
    if duration_ms and not is_failure(row) and not is_skip_or_test(row) then
      local events = tonumber(string.match(row, ROW_BATCH_EVENTS) or 1)
      deliveries[#deliveries + 1] = delivery_reply{duration_ms = duration_ms, events = events}
    end
  end
  return deliveries
end

-- Whether an egress outage has lately postponed an event that is still the head of its lane.
function Behind.is_postponed(endpoint)
  local text = call('HGET', endpoint.key, 'postponed')
  local postponement = text and read_postponement(text)
  if not postponement or math.abs(now - postponement.at_ms) >= POSTPONEMENT_MS_MAX then return false end
  for _, lane in ipairs(endpoint.lanes) do
    if lane.attempt ~= NO_ATTEMPT and read_attempt(lane.attempt).seq == postponement.seq then return true end
  end
  return false
end

-- Returns nil if the endpoint cannot be behind. All of its lanes must be loaded.
function Behind.backlog_of(endpoint)
  if not can_be_behind(endpoint) then return nil end
  local longest_lane, in_failing_lanes, interval_us = 0, 0, 0
  for _, lane in ipairs(endpoint.lanes) do
    longest_lane = math.max(longest_lane, lane.waiting_events)
    if lane.pool == SUSPECT then in_failing_lanes = in_failing_lanes + lane.waiting_events end
  end
  if endpoint.is_restricted == 1 then
    local health = Health.of(endpoint)
    interval_us = Health.has_found_pace(health) and Health.token_interval_us(health) or health.interval_us
  end
  return backlog_reply{
    events = sum_backlog(endpoint.lanes), longest_lane = longest_lane, in_failing_lanes = in_failing_lanes,
    interval_us = interval_us, deliveries = Behind.last_deliveries(endpoint), is_postponed = Behind.is_postponed(endpoint),
  }
end
