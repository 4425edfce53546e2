-- Records that a process has not written journals until now, although the archive is on.
--
-- An archive that has just begun begins later. If it has earlier history, this returns the beginning of the caller's gap.
--
--@flags allow-oom
--@include time
local fields = redis.call('HMGET', args.meta, 'archive_since_ms', 'archive_on_ms')
local since_ms, on_ms = tonumber(fields[1]), tonumber(fields[2])
if not since_ms then return false end
if on_ms and since_ms < on_ms then return decimal(on_ms) end
redis.call('HSET', args.meta, 'archive_since_ms', decimal(math.max(since_ms, now)))
return false
