-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include borrowing footprint all_lanes
local SAMPLES, SAMPLED_BYTES_MAX = 16, 1048576
-- What a list needs for an event, besides its metadata and body.
local ELEMENTS_BYTES = 30
local endpoint = endpoints[1]
local events, bytes = sum_backlog(endpoint.lanes)

-- Returns the metadata and the stored body of the waiting event at this index of all lanes together.
local function event_at(index)
  for _, lane in ipairs(endpoint.lanes) do
    local count = lane.waiting_events
    if index < count then
      local depth = math.min(count, 2 * SAMPLE_DEPTH_MAX)
      local position = math.floor(index * depth / count)
      if 2 * position >= depth then position = position + count - depth end
      local first = 2 * (lane.kept_events + position)
      return call('LRANGE', lane.queue, decimal(first), decimal(first + 1))
    end
    index = index - count
  end
end

-- Returns the memory for each published byte, and for each event besides that.
--
-- The published sizes are exact, so samples only have to show what compression and sharing save. Sampling the sizes
-- themselves would be wrong by any factor if a few events are large.
local function sample_costs()
  local partition, average = endpoint.workspace.partition, math.max(1, bytes / events)
  local samples, read, weights, ratios, shares, overheads = 0, 0, 0, 0, 0, 0
  while samples < SAMPLES and read < SAMPLED_BYTES_MAX do
    local elements = event_at(math.floor(events * (samples + 0.5) / SAMPLES))
    local event, stored, uses = read_metadata(elements[1]), #elements[2], 1
    samples, read, overheads = samples + 1, read + stored, overheads + #elements[1] + ELEMENTS_BYTES
    if event.body_id ~= NO_SHARED_BODY then
      uses = math.max(1, tonumber(call('HGET', partition.body_uses, event.body_id)) or 1)
      stored, overheads = call('HSTRLEN', partition.bodies, event.body_id), overheads + ENTRY_BYTES / uses
    end
    local weight = math.min(event.bytes, average)
    weights, shares = weights + weight, shares + 1 / uses
    ratios = ratios + weight * stored / uses / math.max(1, event.bytes)
  end
  -- If the samples are much smaller than the average, they have missed the large events. Those count as uncompressed.
  local missed = math.max(0, 1 - 2 * weights / samples / average)
  return (1 - missed) * ratios / math.max(1, weights) + missed * shares / samples, overheads / samples
end

if not exceeds_plain_limits(endpoint) then
  call('HDEL', endpoint.key, 'borrows')
  call('SREM', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  return borrower_reply{}
end
local dropped = dropped_list(endpoint)
local memory
if events == 0 then
  memory = dropped_bytes(endpoint, SAMPLES_FOR_EVICTION)
else
  local per_byte, per_event = sample_costs()
  memory = per_byte * (bytes + dropped.bytes) + per_event * (events + dropped.events) + 3 * ENTRY_BYTES * dropped.events
end
return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped.bytes, memory = memory}
