-- An endpoint's statistics by hour.
--
-- Each lane counts its own attempts of the current hour. When the hour has changed, the next attempt adds them to the
-- field `hour.<hour of the day>` of the endpoint's hash. Both are the record `hour`.
--@include scripts/time scripts/policy
--@records hour
--@constants STATS_HOURS HOUR_MS HOUR_FIELD_BYTES HOUR_FIELD_FORMAT COUNTERS FAILED_COUNTER DROPPED_COUNTER
local current_hour = math.floor(now / HOUR_MS)

-- Returns the record with `change` added to a counter.
local function add(hour, index, change)
  local at = HOUR_FIELD_BYTES * (index + 1)
  local count = struct.unpack(HOUR_FIELD_FORMAT, hour, at + 1)
  local counter = struct.pack(HOUR_FIELD_FORMAT, count + change)
  return string.sub(hour, 1, at) .. counter .. string.sub(hour, at + (HOUR_FIELD_BYTES + 1))
end

-- Adds a lane's attempts of an hour that is over to those of the endpoint's other lanes.
local function save_hour(endpoint_key, counts)
  local hour = fields_of_hour(counts, 'hour')
  if hour == 0 then return end
  local field = 'hour.' .. hour % STATS_HOURS
  local saved = call('HGET', endpoint_key, field)
  local saved_hour = saved and struct.unpack(HOUR_FIELD_FORMAT, saved) or 0
  -- The lane's hour may be a day older than that of another lane.
  if saved_hour > hour then return end
  if saved_hour == hour then
    for index = 0, COUNTERS - 1 do
      counts = add(counts, index, (struct.unpack(HOUR_FIELD_FORMAT, saved, HOUR_FIELD_BYTES * (index + 1) + 1)))
    end
  end
  call('HSET', endpoint_key, field, counts)
end

-- Returns a lane's record `hour` with further attempts in the current hour.
local function with_attempts(endpoint_key, counts, duration_bucket, attempts)
  local hour = fields_of_hour(counts, 'hour')
  if hour ~= current_hour then
    save_hour(endpoint_key, counts)
    counts = make_hour(current_hour, string.rep('\0', HOUR_FIELD_BYTES * COUNTERS))
  end
  return add(counts, duration_bucket, attempts)
end

-- Counts an attempt, or one for each of the `events` of a delivered batch.
local function count_attempt(lane, duration_bucket, has_failed, is_dropped, events)
  lane.hour = with_attempts(lane.endpoint.key, lane.hour, duration_bucket, events or 1)
  if has_failed then lane.hour = add(lane.hour, FAILED_COUNTER, 1) end
  if is_dropped then lane.hour = add(lane.hour, DROPPED_COUNTER, 1) end
end
