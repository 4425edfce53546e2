-- Replaces what the store remembers of its archive.
--
--@flags allow-oom
--@include time
local fields = redis.call('HMGET', args.meta, 'archive_state', 'archive_identity')
local state, identity = unpack(fields, 1, 2)
if (state or 'unknown') ~= args.read.state or (identity or '0') ~= args.read.identity then return false end
redis.call('HSET', args.meta, 'archive_state', args.new.state, 'archive_identity', args.new.identity)
if args.since_ms then redis.call('HSET', args.meta, 'archive_since_ms', args.since_ms, 'archive_seen_ms', now_text) end
return true
