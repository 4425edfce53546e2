-- Takes endpoints whose visit is due; see lua/include/visits.lua. Each stays due for the next pass until it is visited.
--
-- KEYS[1]  the partition's hash
-- KEYS[2], KEYS[3], KEYS[4], KEYS[5], KEYS[6]  its keys `visits`, `due_healthy`, `oldest`, `oldest_enabled` and `paced`
-- ARGV[3]  when the pass began, in Unix ms; empty in its first step
-- ARGV[4]  the maximum number of endpoints
-- ARGV[5]  `1` if all endpoints of the partition have just been visited
-- Returns {} if all endpoints have to be visited first. Otherwise returns {now in Unix ms, endpoints, when the partition's
--         oldest event was received in Unix ms or 0, the same for enabled endpoints, the number of paced endpoints}.
--
--@flags allow-oom
--@include visits
--@constants CLOCK_TOLERANCE_MS
-- So many healthy lanes are sampled in a pass. A lane that stays busy is soon among them, and then plans its own visits.
-- If there are more, the deliverers are behind, and most lanes are only waiting for their turn. Visits would then add to the load.
local SAMPLED_LANES = call('ZCARD', KEYS[3]) <= 64 and 64 or 12
local partition, visits, due_healthy = KEYS[1], KEYS[2], KEYS[3]
local oldest, oldest_enabled = call('ZRANGE', KEYS[4], 0, 0, 'WITHSCORES'), call('ZRANGE', KEYS[5], 0, 0, 'WITHSCORES')

local function request(path)
  if path then call('ZADD', visits, 'LT', now_text, path) end
end

if ARGV[3] == '' then
  local fields = call('HMGET', partition, 'visits_planned_for', 'visited_ms')
  call('HSET', partition, 'visited_ms', now_text)
  if ARGV[5] == '1' then
    call('HSET', partition, 'visits_planned_for', planned_limits())
  elseif fields[1] ~= planned_limits() or (tonumber(fields[2]) or 0) > now + CLOCK_TOLERANCE_MS then
    call('HDEL', partition, 'visits_planned_for')
    return {}
  end
  for _, lane in ipairs(call('ZRANDMEMBER', due_healthy, SAMPLED_LANES)) do request(string.match(lane, '^(.*)%.%d+%.%d+$')) end
  -- The gauges show these two, and an older release may have delivered their events.
  request(oldest[1])
  request(oldest_enabled[1])
end

local began_ms = tonumber(ARGV[3]) or now
local due = call('ZRANGEBYSCORE', visits, '-inf', decimal(began_ms), 'LIMIT', 0, ARGV[4])
for i = 1, #due do call('ZADD', visits, decimal(math.max(now, began_ms) + 1), due[i]) end
return {now_text, due, oldest[2] or 0, oldest_enabled[2] or 0, call('SCARD', KEYS[6])}
