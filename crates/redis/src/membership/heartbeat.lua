-- Records that a deliverer is alive, and returns the names of all that are, in order.
--
-- KEYS[1]  the deliverers
-- ARGV[2]  ms after which a silent deliverer is considered dead
-- ARGV[3]  the name of the deliverer; empty to only read the names
--
--@flags allow-oom
--@include time
local members, timeout_ms, name = KEYS[1], tonumber(ARGV[2]), ARGV[3]
if name ~= '' then redis.call('ZADD', members, now, name) end
redis.call('ZREMRANGEBYSCORE', members, '-inf', now - timeout_ms)
-- After the clock has stepped back, a dead deliverer would otherwise keep its partitions.
redis.call('ZREMRANGEBYSCORE', members, '(' .. decimal(now + timeout_ms), '+inf')
local alive = redis.call('ZRANGE', members, 0, -1)
table.sort(alive)
return alive
