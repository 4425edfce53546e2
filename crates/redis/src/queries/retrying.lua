-- Finds the lanes of an endpoint whose head has failed in its current retry cycle, those with the most events first.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include lease/retry scripts/all_lanes
local endpoint, limit = endpoints[1], args.limit

local found = {}
for position, lane in ipairs(endpoint.lanes) do
  lane.position = position
  if retry_number(lane) then found[#found + 1] = lane end
end
table.sort(found, function(a, b)
  if a.waiting_events ~= b.waiting_events then return a.waiting_events > b.waiting_events end
  return a.position < b.position
end)

local retries = {}
for i = 1, math.min(limit, #found) do retries[#retries + 1] = retry_of(found[i]) end
return retries
