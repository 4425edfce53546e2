-- Records that a process has not written journals from `late_since_ms` until now, although the archive is on.
--
-- An archive that has just begun begins now. For an older one, this returns the beginning of the caller's gap.
--
--@flags allow-oom
--@include scripts/time
local JUST_BEGUN_MS = 5000
local since_ms = tonumber(redis.call('HGET', args.meta, 'archive_since_ms'))
if not since_ms then return false end
if since_ms <= now - JUST_BEGUN_MS then return decimal(math.max(since_ms, args.late_since_ms)) end
redis.call('HSET', args.meta, 'archive_since_ms', decimal(math.max(since_ms, now)))
return false
