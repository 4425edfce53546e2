-- Records that a deliverer is alive, and returns the names of all that are, in order.
--
--@flags allow-oom
--@include scripts/time
local members, timeout_ms, name = args.members, args.timeout_ms, args.name
if name ~= '' then redis.call('ZADD', members, now, name) end
redis.call('ZREMRANGEBYSCORE', members, '-inf', now - timeout_ms)
-- After the clock has stepped back, a dead deliverer would otherwise keep its partitions.
redis.call('ZREMRANGEBYSCORE', members, '(' .. decimal(now + timeout_ms), '+inf')
local alive = redis.call('ZRANGE', members, 0, -1)
table.sort(alive)
return alive
