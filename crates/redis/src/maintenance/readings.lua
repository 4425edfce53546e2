-- Measures the progress of a backlog. The rules are those of `reporting::progress`.
--@include lanes/backlog
--@records readings
--@constants PROGRESS_AFTER_MS PROGRESS_PERIOD_MS PROGRESS_EVENTS_MIN
local Readings = {}

-- Whether a lane waits because of an egress outage.
function Readings.has_postponed_lane(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == WAITING and lane.due_ms > now and token_of(lane.attempt) ~= NO_TOKEN then return true end
  end
  return false
end

function Readings.measure_progress(endpoint, waiting, oldest_ms)
  local is_late = waiting > 0 and oldest_ms + PROGRESS_AFTER_MS <= now
  if not is_late or not may_send(endpoint) or Readings.has_postponed_lane(endpoint) then
    call('HDEL', endpoint.key, 'readings')
    return
  end
  -- The readings outlast failed attempts, because the waits for retries are part of the receiver's speed.
  if is_inactive(endpoint) then return end
  local readings = read_readings(call('HGET', endpoint.key, 'readings'))
  local left = endpoint.last_seq - readings.newer_seq + readings.newer_waiting - waiting
  if readings.newer_ms == 0 or readings.newer_ms > now then
    readings.older_ms, readings.older_seq, readings.older_waiting = now, endpoint.last_seq, waiting
  elseif readings.newer_ms + PROGRESS_PERIOD_MS <= now and left >= PROGRESS_EVENTS_MIN then
    readings.older_ms, readings.older_seq, readings.older_waiting = readings.newer_ms, readings.newer_seq, readings.newer_waiting
  else
    return
  end
  readings.newer_ms, readings.newer_seq, readings.newer_waiting = now, endpoint.last_seq, waiting
  call('HSET', endpoint.key, 'readings', pack_readings(readings))
end
