-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include borrowed_memory dropped all_lanes
local endpoint = endpoints[1]
local borrowers, path = endpoint.workspace.partition.borrowers, endpoint_path(endpoint)

-- The hash may be a copy from a backup. Its counts would hide the backlog from eviction, or make it look larger.
local is_recounted = is_dropped_readable(endpoint) and repair_dropped(endpoint)
for _, lane in ipairs(endpoint.lanes) do
  if (size_of('LLEN', lane.queue) or 0) > 0 and not is_complete(lane) then
    recount(lane)
    is_recounted = true
  end
end
if is_recounted then
  set_bounds(endpoint, endpoint.lanes)
  request_visit(endpoint)
  save()
end

local limited = limited_lanes(endpoint)
if not exceeds_plain_limits(endpoint, limited) then
  call('HDEL', borrowers, path)
  return borrower_reply{}
end
local listed = call('HGET', borrowers, path)
if listed and listed ~= stored_generations(endpoint) then borrow_if_needed(endpoint, limited) end
return measure_borrower(endpoint, limited)
