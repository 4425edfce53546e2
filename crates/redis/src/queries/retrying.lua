-- Finds the lanes of an endpoint whose head has failed in its current retry cycle, those with the most events first.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  the maximum number of lanes
-- Returns {} (the endpoint does not exist), {`changed`} (read the lane generations and call again), or {`exists`, lanes…},
--         each as `retry_of` in include/retry.lua describes it.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include retry
local endpoint, limit = endpoints[1], tonumber(ARGV[5])
if not exists(endpoint) then return {} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed'} end

local found = {}
for position, lane in ipairs(endpoint.lanes) do
  lane.position = position
  if retry_number(lane) then found[#found + 1] = lane end
end
table.sort(found, function(a, b)
  if a.waiting_events ~= b.waiting_events then return a.waiting_events > b.waiting_events end
  return a.position < b.position
end)

local reply = {'exists'}
for i = 1, math.min(limit, #found) do
  local retry = retry_of(found[i])
  if retry[1] then reply[#reply + 1] = retry end
end
return reply
