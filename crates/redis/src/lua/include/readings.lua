-- Measures the progress of a backlog. The rules are those of `reporting::progress`.
--
-- An eviction or a jump of the sequence numbers deletes the readings, because it would look like a burst of deliveries.
--@include backlog
--@records readings
--@constants PROGRESS_AFTER_MS PROGRESS_PERIOD_MS PROGRESS_EVENTS_MIN

-- Readings outlast failed attempts, because the waits for retries are part of the receiver's speed.
local function measure_progress(endpoint, waiting, oldest_ms)
  if waiting == 0 or oldest_ms + PROGRESS_AFTER_MS > now or not may_send(endpoint) then
    call('HDEL', endpoint.key, 'readings')
    return
  end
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
