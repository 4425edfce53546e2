-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include borrowing footprint all_lanes
local endpoint = endpoints[1]
if not exceeds_plain_limits(endpoint) then
  call('HDEL', endpoint.key, 'borrows')
  call('SREM', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  return borrower_reply{}
end

-- Returns the memory that a published byte takes after compression and sharing, from samples of the longest lane.
local function memory_per_byte()
  local longest = endpoint.lanes[1]
  for _, lane in ipairs(endpoint.lanes) do
    if lane.waiting_events > longest.waiting_events then longest = lane end
  end
  local stored, published = 0, 0
  for sample = 1, math.min(SAMPLES_FOR_EVICTION, longest.waiting_events) do
    local index = math.floor(longest.waiting_events * (sample - 0.5) / SAMPLES_FOR_EVICTION)
    local first = 2 * (longest.kept_events + near_end(index, longest.waiting_events))
    local event = call('LRANGE', longest.queue, first, first + 1)
    if event[2] then
      stored = stored + #event[2] + shared_bytes(endpoint, event[1])
      published = published + read_metadata(event[1]).bytes
    end
  end
  return published > 0 and stored / published or 1
end

-- The published bytes are exact, however much the events differ in size.
local events, bytes = sum_backlog(endpoint.lanes)
local memory = dropped_bytes(endpoint, 1) + events * ENTRY_BYTES + bytes * memory_per_byte()
return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped_list(endpoint).bytes, memory = memory}
