-- An endpoint's statistics by hour.
--
-- Each lane counts its own attempts of the current hour. When the hour has changed, the next attempt adds them to the
-- field `hour.<hour of the day>` of the endpoint's hash. Both are the record `hour`.
--@include time policy
--@records hour
--@constants STATS_HOURS HOUR_MS HOUR_FIELD_BYTES HOUR_FIELD_FORMAT COUNTERS FAILED_COUNTER DROPPED_COUNTER
local current_hour = math.floor(now / HOUR_MS)
local CURRENT_HOUR = struct.pack(HOUR_FIELD_FORMAT, current_hour)

-- Returns the record with `change` added to a counter.
local function add(hour, index, change)
  local at = HOUR_FIELD_BYTES * (index + 1)
  local count = struct.unpack(HOUR_FIELD_FORMAT, hour, at + 1)
  local counter = struct.pack(HOUR_FIELD_FORMAT, count + change)
  return string.sub(hour, 1, at) .. counter .. string.sub(hour, at + (HOUR_FIELD_BYTES + 1))
end

-- Adds the attempts of an hour that is over to those of the endpoint's other lanes.
local function save_hour(lane)
  local hour = read_hour(lane.hour)
  local field = 'hour.' .. hour.hour % STATS_HOURS
  local saved, sum = call('HGET', lane.endpoint.key, field), lane.hour
  local saved_hour = read_hour(saved).hour
  -- The lane's hour may be a day older than that of another lane.
  if saved_hour > hour.hour then return end
  if saved_hour == hour.hour then
    for index = 0, COUNTERS - 1 do
      sum = add(sum, index, (struct.unpack(HOUR_FIELD_FORMAT, saved, HOUR_FIELD_BYTES * (index + 1) + 1)))
    end
  end
  call('HSET', lane.endpoint.key, field, sum)
end

-- Counts an attempt, or one for each of the `events` of a delivered batch.
local function count_attempt(lane, duration_bucket, has_failed, is_dropped, events)
  if string.sub(lane.hour, 1, HOUR_FIELD_BYTES) ~= CURRENT_HOUR then
    if read_hour(lane.hour).hour > 0 then save_hour(lane) end
    lane.hour = CURRENT_HOUR .. string.rep('\0', HOUR_FIELD_BYTES * COUNTERS)
  end
  lane.hour = add(lane.hour, duration_bucket, events or 1)
  if has_failed then lane.hour = add(lane.hour, FAILED_COUNTER, 1) end
  if is_dropped then lane.hour = add(lane.hour, DROPPED_COUNTER, 1) end
end
