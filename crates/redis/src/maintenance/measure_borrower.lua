-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include memory_pressure/borrowed_memory dropped/dropped scripts/all_lanes
local endpoint = endpoints[1]
local borrowers, path = endpoint.workspace.partition.borrowers, endpoint_path(endpoint)

-- Relief must not wait for events that somebody has deleted.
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
