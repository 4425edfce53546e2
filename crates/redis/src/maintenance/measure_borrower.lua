-- Measures the backlog of a borrower: an endpoint that uses spare memory to exceed the backlog limits. If the endpoint is
-- within the limits again, it is removed from the borrowers.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include memory_pressure/borrowed_memory dropped/dropped scripts/all_lanes
local endpoint = endpoints[1]
local borrowers, path = endpoint.workspace.partition.borrowers, endpoint_path(endpoint)

-- Corrects the counts if somebody has deleted events directly in Redis. Otherwise eviction would expect to free memory by
-- dropping events that do not exist.
local is_corrected = DroppedList.is_readable(endpoint) and Dropped.repair(endpoint)
for _, lane in ipairs(limited_lanes(endpoint)) do
  if not is_complete(lane) then
    recount(lane)
    is_corrected = true
  end
end
if is_corrected then
  set_bounds(endpoint, endpoint.lanes)
  request_visit(endpoint)
  save()
end

local limited = limited_lanes(endpoint)
if not exceeds_plain_limits(endpoint, limited) then
  call('HDEL', endpoint.key, 'borrows')
  call('HDEL', borrowers, path)
  return borrower_reply{}
end
return measure_borrower(endpoint, limited)
