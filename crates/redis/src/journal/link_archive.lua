-- Replaces what the store remembers of its archive.
--
--@flags allow-oom
--@include scripts/time
local fields = redis.call('HMGET', args.meta, 'archive_state', 'archive_identity', 'archive_since_ms')
local state, identity, since_ms = unpack(fields, 1, 3)
if (state or 'unknown') ~= args.read.state or (identity or '0') ~= args.read.identity then return false end
if args.resumed_ms and args.resumed_ms ~= since_ms then return false end
if args.new.state == 'linked' or args.new.identity ~= identity then
  redis.call('HDEL', args.meta, 'archive_began_ms', 'archive_paused_ms', 'archive_known_ms')
end
redis.call('HSET', args.meta, 'archive_state', args.new.state, 'archive_identity', args.new.identity)
if args.since_ms then redis.call('HSET', args.meta, 'archive_since_ms', args.since_ms, 'archive_seen_ms', now_text) end
return true
