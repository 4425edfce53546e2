-- Measures the backlog of a borrower: an endpoint that uses spare memory to exceed the backlog limits. If the endpoint is
-- within the limits again, it is removed from the borrowers.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include memory_pressure/borrowed_memory scripts/all_lanes
local endpoint = endpoints[1]
local borrowers, path = endpoint.workspace.partition.borrowers, endpoint_path(endpoint)

local limited = limited_lanes(endpoint)
if not exceeds_plain_limits(endpoint, limited) then
  call('HDEL', endpoint.key, 'borrows')
  call('HDEL', borrowers, path)
  return borrower_reply{}
end
return measure_borrower(endpoint, limited)
