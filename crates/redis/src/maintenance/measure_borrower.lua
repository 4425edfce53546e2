-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include borrowing footprint all_lanes
-- Redis adds up this many nodes of the lists, which hold about 40 MB. By default it takes the first five, and a few large events
-- would then decide which borrower loses its events.
local NODES = 5000
-- The same for the bodies that the endpoint shares with others.
local SHARED_SAMPLES = 32
local endpoint = endpoints[1]
if not exceeds_plain_limits(endpoint) then
  call('HDEL', endpoint.key, 'borrows')
  call('SREM', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  return borrower_reply{}
end
local events, bytes = sum_backlog(endpoint.lanes)
local memory = dropped_bytes(endpoint, SAMPLES_FOR_EVICTION)
for _, lane in ipairs(endpoint.lanes) do
  if lane.waiting_events > 0 then
    local part = lane.waiting_events / events
    local samples, nodes = math.ceil(part * SHARED_SAMPLES), math.max(5, math.ceil(part * NODES))
    local each = bytes_per_event(endpoint, lane.queue, lane.kept_events + lane.waiting_events, samples, nodes)
    memory = memory + lane.waiting_events * bounded_by_size(lane, each)
  end
end
return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped_list(endpoint).bytes, memory = memory}
