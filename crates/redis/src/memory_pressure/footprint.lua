-- Estimates the memory of an endpoint. `Footprint` in `memory_pressure` explains the figures.
--@include memory_pressure/behind memory_pressure/memory_usage
--@constants ROWS_FLOOR METADATA_BODY_ID
--@constants EVENT_BYTES ROW_BYTES SUMMARY_BYTES ENTRY_BYTES EVENTS_PER_SAMPLE SAMPLES_FOR_EVICTION SAMPLE_DEPTH_MAX
local Footprint = {}

-- Returns the position in a list of the sample that stands for this index.
function Footprint.sampled_position(index, events)
  local depth = math.min(events, 2 * SAMPLE_DEPTH_MAX)
  local position = math.floor(index * depth / events)
  return 2 * position >= depth and position + events - depth or position
end

-- Returns the part of a shared body that falls to one of its events.
function Footprint.shared_bytes(endpoint, metadata)
  local partition, body_id = endpoint.workspace.partition, metadata and string.match(metadata, METADATA_BODY_ID)
  local uses = body_id and body_id ~= NO_SHARED_BODY and tonumber(call('HGET', partition.body_uses, body_id))
  return uses and (call('HSTRLEN', partition.bodies, body_id) + ENTRY_BYTES) / math.max(uses, 1) or 0
end

-- Returns the average of that part, from samples at even distances.
function Footprint.average_shared_bytes(endpoint, events, samples_max, metadata_at)
  if endpoint.shares_bodies ~= 1 then return 0 end
  local samples, sum = math.min(samples_max, math.ceil(events / EVENTS_PER_SAMPLE)), 0
  for sample = 1, samples do
    sum = sum + Footprint.shared_bytes(endpoint, metadata_at(math.floor(events * (sample - 0.5) / samples)))
  end
  return sum / samples
end

-- Returns the average bytes of the events in a list. Redis extrapolates them from the list's first nodes.
function Footprint.bytes_per_event(endpoint, list, events, samples_max)
  if events == 0 then return 0 end
  local function metadata_at(index) return EventList.metadata(list, Footprint.sampled_position(index, events)) end
  return memory_of(list, events, EVENT_BYTES) / events
    + Footprint.average_shared_bytes(endpoint, events, samples_max, metadata_at)
end

-- Limits that average for waiting events, whose published size is exact. One large sample must not count for all of them.
function Footprint.bounded_by_size(lane, bytes)
  return math.min(bytes, EVENT_BYTES + 1.25 * lane.waiting_bytes / math.max(1, lane.waiting_events))
end

function Footprint.dropped_bytes(endpoint, samples_max)
  local events, bytes = DroppedList.of(endpoint).events, 0
  if events == 0 then return 0 end
  for _, key in ipairs({endpoint.dropped, endpoint.dropped_by_number, endpoint.dropped_by_time}) do
    bytes = bytes + memory_of(key, events, ENTRY_BYTES)
  end
  local function metadata_at(index)
    local id = call('ZRANGE', endpoint.dropped_by_number, index, index)[1]
    return id and DroppedList.metadata_of(call('HGET', endpoint.dropped, id))
  end
  bytes = bytes + memory_of(endpoint.dropped_bodies, events, EVENT_BYTES)
  return bytes + events * Footprint.average_shared_bytes(endpoint, events, samples_max, metadata_at)
end

-- Returns the bytes of a list of rows, and of those beyond `floor` rows.
function Footprint.rows_bytes(list, usual_bytes, floor)
  local rows = call('LLEN', list)
  local bytes = memory_of(list, rows, usual_bytes)
  return bytes, rows > floor and bytes * (rows - floor) / rows or 0
end

-- All lanes must be loaded.
function Footprint.of(endpoint)
  -- One sample is too few to decide who loses events: other endpoints may have delivered or lost the older ones, whose
  -- bodies then fall to this endpoint alone.
  local inactive, backlog = is_inactive(endpoint), Behind.backlog_of(endpoint)
  local samples_max = (inactive or backlog) and SAMPLES_FOR_EVICTION or 1
  local waiting, unleased, payloads = 0, 0, 0
  for _, lane in ipairs(endpoint.lanes) do
    local each = Footprint.bytes_per_event(endpoint, lane.queue, lane.kept_events + lane.waiting_events, samples_max)
    local leased, aside = lane.attempt == NO_ATTEMPT and 0 or 1 + lane.followers, EventList.count(lane.kept)
    local each_waiting = Footprint.bounded_by_size(lane, each)
    waiting = waiting + each_waiting * lane.waiting_events
    unleased = unleased + each_waiting * math.max(0, lane.waiting_events - leased)
    if lane.kept_events > 0 and is_complete(lane) then payloads = payloads + each * lane.kept_events end
    payloads = payloads + aside * Footprint.bytes_per_event(endpoint, lane.kept, aside, 1)
  end
  local dropped = Footprint.dropped_bytes(endpoint, samples_max)
  local summaries = Footprint.rows_bytes(endpoint.log_summaries, SUMMARY_BYTES, 0)
  local recent, spare_recent = Footprint.rows_bytes(endpoint.log, ROW_BYTES, ROWS_FLOOR)
  local failures, spare_failures = Footprint.rows_bytes(endpoint.log_failures, ROW_BYTES, ROWS_FLOOR)
  local drops, spare_drops = Footprint.rows_bytes(endpoint.drops, ENTRY_BYTES, ROWS_FLOOR)
  local last_resort = 0
  if inactive and Spill.protects(endpoint) then
    if policy.evict_behind == 1 and not Spill.has_many_dropped(DroppedList.of(endpoint)) then
      last_resort = dropped + (may_send(endpoint) and 0 or unleased)
    end
    inactive, unleased = Spill.has_many_dropped(DroppedList.of(endpoint)), 0
  end
  return footprint_reply{
    waiting = waiting, dropped = dropped, history = payloads + summaries + recent + failures + drops,
    spare_deliveries = payloads + summaries + spare_recent, spare_failures = spare_failures + spare_drops,
    evictable = inactive and unleased + dropped or 0, unleased = unleased + dropped, backlog = backlog,
    last_resort = last_resort,
  }
end
