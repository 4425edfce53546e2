-- Reads a page of an audit log, which has the newest entries first.
--
-- KEYS[1]  the log
-- ARGV[2]  `after` or `before`: whether the numbers are below or above the position
-- ARGV[3]  the position; empty for the newest entries
-- ARGV[4]  the maximum number of entries
-- ARGV[5]  how long an entry is kept, in ms
-- Returns {entry, number, entry, number, …}, those next to the position first.
--
--@include time
--@constants AUDIT_NUMBERS_PER_MS
local position, oldest = ARGV[3], (now - ARGV[5] + 1) * AUDIT_NUMBERS_PER_MS
if ARGV[2] == 'before' then
  local lowest = string.format('%.0f', math.max(tonumber(position) + 1, oldest))
  return redis.call('ZRANGEBYSCORE', KEYS[1], lowest, '+inf', 'WITHSCORES', 'LIMIT', 0, ARGV[4])
end
local highest, lowest = position == '' and '+inf' or '(' .. position, string.format('%.0f', oldest)
return redis.call('ZREVRANGEBYSCORE', KEYS[1], highest, lowest, 'WITHSCORES', 'LIMIT', 0, ARGV[4])
