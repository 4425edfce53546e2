-- Takes endpoints whose visit is due; see maintenance/visits.lua. Each stays due for the next pass until it is visited.
--
--@flags allow-oom
--@include maintenance/visits
--@constants CLOCK_TOLERANCE_MS
-- So many healthy lanes are sampled in a pass. A lane that stays busy is soon among them, and then plans its own visits.
-- If there are more, the deliverers are behind, and most lanes are only waiting for their turn. Visits would then add to the load.
local SAMPLED_LANES = call('ZCARD', args.due_healthy) <= 64 and 64 or 12
local partition, visits, due_healthy = args.partition, args.visits, args.due_healthy
local oldest = call('ZRANGE', args.oldest, 0, 0, 'WITHSCORES')
local oldest_enabled = call('ZRANGE', args.oldest_enabled, 0, 0, 'WITHSCORES')

local function request(path)
  if path then call('ZADD', visits, 'LT', now_text, path) end
end

if not args.began_ms then
  local fields = call('HMGET', partition, 'visits_planned_for', 'visited_ms')
  call('HSET', partition, 'visited_ms', now_text)
  if args.is_planned then
    call('HSET', partition, 'visits_planned_for', planned_limits())
  elseif fields[1] ~= planned_limits() or (tonumber(fields[2]) or 0) > now + CLOCK_TOLERANCE_MS then
    call('HDEL', partition, 'visits_planned_for')
    return nil
  end
  for _, lane in ipairs(call('ZRANDMEMBER', due_healthy, SAMPLED_LANES)) do request(string.match(lane, '^(.*)%.%d+%.%d+$')) end
  -- The gauges show these two.
  request(oldest[1])
  request(oldest_enabled[1])
end

local began_ms = args.began_ms or now
local due = call('ZRANGEBYSCORE', visits, '-inf', decimal(began_ms), 'LIMIT', 0, args.limit)
for i = 1, #due do call('ZADD', visits, decimal(math.max(now, began_ms) + 1), due[i]) end
return due_visits_reply{
  now_ms = now_text, endpoints = due, oldest_ms = oldest[2], oldest_enabled_ms = oldest_enabled[2],
  paced_endpoints = call('SCARD', args.paced),
}
