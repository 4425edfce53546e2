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
local memory = dropped_bytes(endpoint, 1)
for _, lane in ipairs(endpoint.lanes) do
  memory = memory + lane.waiting_events * bytes_per_event(endpoint, lane.queue, lane.kept_events + lane.waiting_events, 1)
end
local events, bytes = sum_backlog(endpoint.lanes)
return borrower_reply{events = events, waiting_bytes = bytes, dropped_bytes = dropped_list(endpoint).bytes, memory = memory}
