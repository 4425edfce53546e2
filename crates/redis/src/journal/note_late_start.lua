-- Records that a process has not written journals until now, although the archive is on. A process that can work sends
-- heartbeats, so it is late by `late_ms_max` at most.
--
-- An archive that has begun within that time begins now. For an older one, this returns the beginning of the caller's gap.
--
--@flags allow-oom
--@include time
local since_ms = tonumber(redis.call('HGET', args.meta, 'archive_since_ms'))
if not since_ms then return false end
if since_ms <= now - args.late_ms_max then return decimal(now - args.late_ms_max) end
redis.call('HSET', args.meta, 'archive_since_ms', decimal(math.max(since_ms, now)))
return false
