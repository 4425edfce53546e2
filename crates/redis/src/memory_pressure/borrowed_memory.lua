-- Estimates the memory of a borrower's waiting and dropped events. `limited` is the result of `limited_lanes`.
--@include memory_pressure/borrowing memory_pressure/footprint
--@constants ENTRY_BYTES
local SAMPLES, SAMPLED_BYTES_MAX = 16, 1048576
-- What a list needs for an event, besides its metadata and body.
local ELEMENTS_BYTES = 30

-- Returns the metadata of the waiting event at this index of all lanes together, and the length of its own stored body.
local function waiting_at(limited, index)
  for _, lane in ipairs(limited) do
    local count = lane.waiting_events
    if index < count then
      local metadata, body = EventList.get(lane.queue, lane.kept_events + Footprint.sampled_position(index, count))
      return metadata, #(body or '')
    end
    index = index - count
  end
end

-- The same for the dropped list.
local function dropped_at(endpoint, index)
  if not DroppedList.is_readable(endpoint) then return nil end
  local id = call('ZRANGE', endpoint.dropped_by_number, index, index)[1]
  local entry = id and call('HGET', endpoint.dropped, id)
  if entry then return DroppedList.metadata_of(entry), call('HSTRLEN', endpoint.dropped_bodies, id) end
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
      if event.body_id ~= NO_SHARED_BODY then stored = Footprint.shared_bytes(endpoint, metadata) end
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
  local dropped = DroppedList.of(endpoint)
  local memory = memory_of_events(endpoint, events, bytes, function(index) return waiting_at(limited, index) end)
    + memory_of_events(endpoint, dropped.events, dropped.bytes, function(index) return dropped_at(endpoint, index) end)
    + 3 * ENTRY_BYTES * dropped.events
  return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped.bytes, memory = memory}
end
