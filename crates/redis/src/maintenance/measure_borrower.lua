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
local endpoint = endpoints[1]
if not exceeds_plain_limits(endpoint) then
  call('HDEL', endpoint.key, 'borrows')
  call('SREM', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  return borrower_reply{}
end
local memory = dropped_bytes(endpoint, 1)
for _, lane in ipairs(endpoint.lanes) do
  local events = lane.kept_events + lane.waiting_events
  memory = memory + lane.waiting_events * bytes_per_event(endpoint, lane.queue, events, 1, math.ceil(NODES / #endpoint.lanes))
end
local events, bytes = sum_backlog(endpoint.lanes)
return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped_list(endpoint).bytes, memory = memory}
