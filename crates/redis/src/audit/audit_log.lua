-- Reads a page of an audit log, which has the newest entries first.
--
--@include scripts/time
--@constants AUDIT_NUMBERS_PER_MS
local page, oldest = args.page, (now - args.age_max_ms + 1) * AUDIT_NUMBERS_PER_MS
if page.is_backward then
  local lowest = string.format('%.0f', math.max(tonumber(page.position) + 1, oldest))
  return redis.call('ZRANGEBYSCORE', args.log, lowest, '+inf', 'WITHSCORES', 'LIMIT', 0, page.limit)
end
local highest, lowest = page.position and '(' .. page.position or '+inf', string.format('%.0f', oldest)
return redis.call('ZREVRANGEBYSCORE', args.log, highest, lowest, 'WITHSCORES', 'LIMIT', 0, page.limit)
