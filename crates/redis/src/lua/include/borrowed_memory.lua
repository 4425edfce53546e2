-- Estimates the memory of a borrower's waiting and dropped events. `limited` is the result of `limited_lanes`.
--@include borrowing footprint
local SAMPLES, SAMPLED_BYTES_MAX, LATER_EVENTS_MAX = 16, 1048576, 1000
-- What a list needs for an event, besides its metadata and body.
local ELEMENTS_BYTES = 30

-- Returns the record `borrower` with `lanes` by their ids, and its text. Returns nil if the endpoint is not a borrower.
local function last_measured(endpoint)
  local text = call('HGET', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  if not text then return nil end
  local measured, by_id = read_borrower(text), {}
  for lane_text in string.gmatch(measured.lanes, '[^,]+') do
    local lane = read_measured_lane(lane_text)
    by_id[lane.id] = lane
  end
  measured.lanes = by_id
  return measured, text
end

-- Returns the part of measured bytes that falls to the events that are left.
local function bytes_left(events, measured_events, measured_bytes)
  return events >= measured_events and measured_bytes or math.floor(measured_bytes * events / measured_events)
end

-- Returns the bytes of a lane's waiting events: those of the last measurement, and those of later events. These are read and
-- never extrapolated, because limits would drop events for bytes that do not exist. If they are too many to read, the result
-- is at least `counted`.
local function bytes_as_measured(measured, lane, counted)
  local before = measured.lanes[lane.id] or {waiting_events = 0, waiting_bytes = 0}
  local bytes = bytes_left(lane.waiting_events, before.waiting_events, before.waiting_bytes)
  local later = lane.waiting_events - before.waiting_events
  for age = 1, math.min(later, LATER_EVENTS_MAX) do
    bytes = bytes + read_metadata(call('LINDEX', lane.queue, -2 * age)).bytes
  end
  return later > LATER_EVENTS_MAX and math.max(bytes, counted) or bytes
end

-- The same for a dropped list with this many events.
local function dropped_bytes_as_measured(measured, endpoint, events)
  local bytes = bytes_left(events, measured.dropped_events, measured.dropped_bytes)
  local later = math.min(events - measured.dropped_events, LATER_EVENTS_MAX)
  for _, id in ipairs(later > 0 and call('ZRANGE', endpoint.dropped_by_number, -later, -1) or {}) do
    local entry = call('HGET', endpoint.dropped, id)
    if entry then bytes = bytes + read_metadata(metadata_of_dropped(entry)).bytes end
  end
  return bytes
end

-- Returns the metadata of the waiting event at this index of all lanes together, and the length of its own stored body.
local function waiting_at(limited, index)
  for _, lane in ipairs(limited) do
    local count = lane.waiting_events
    if index < count then
      local first = 2 * (lane.kept_events + sampled_position(index, count))
      local elements = call('LRANGE', lane.queue, decimal(first), decimal(first + 1))
      return elements[1], #(elements[2] or '')
    end
    index = index - count
  end
end

-- The same for the dropped list.
local function dropped_at(endpoint, index)
  if not is_dropped_readable(endpoint) then return nil end
  local id = call('ZRANGE', endpoint.dropped_by_number, index, index)[1]
  local entry = id and call('HGET', endpoint.dropped, id)
  if entry then return metadata_of_dropped(entry), call('HSTRLEN', endpoint.dropped_bodies, id) end
end

-- Returns the memory of events with this published size in total.
--
-- That size is exact, so samples only have to show what compression and sharing save. Sampling the sizes themselves
-- would be wrong by any factor if a few events are large.
local function memory_of_events(endpoint, events, bytes, event_at)
  if events == 0 then return 0 end
  local average = math.max(1, bytes / events)
  local samples, read, published, weights, ratios, overheads = 0, 0, 0, 0, 0, 0
  for sample = 1, SAMPLES do
    local metadata, stored = event_at(math.floor(events * (sample - 0.5) / SAMPLES))
    -- A damaged list lacks events.
    if metadata then
      local event = read_metadata(metadata)
      samples, read, overheads = samples + 1, read + stored, overheads + #metadata + ELEMENTS_BYTES
      if event.body_id ~= NO_SHARED_BODY then stored = shared_bytes(endpoint, metadata) end
      local weight = math.min(event.bytes, average)
      published, weights, ratios = published + event.bytes, weights + weight, ratios + weight * stored / math.max(1, event.bytes)
    end
    if read >= SAMPLED_BYTES_MAX then break end
  end
  samples = math.max(1, samples)
  -- Samples that are smaller than the average have missed large events. Those count with their published size, because
  -- a low estimate would evict more than is needed.
  local missed = math.max(0, 1 - published / samples / average)
  return bytes * (missed + (1 - missed) * ratios / math.max(1, weights)) + events * overheads / samples
end

local function measure_borrower(endpoint, limited)
  local events, bytes = sum_backlog(limited)
  local dropped = dropped_list(endpoint)
  local memory = memory_of_events(endpoint, events, bytes, function(index) return waiting_at(limited, index) end)
    + memory_of_events(endpoint, dropped.events, dropped.bytes, function(index) return dropped_at(endpoint, index) end)
    + 3 * ENTRY_BYTES * dropped.events
  return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped.bytes, memory = memory}
end
