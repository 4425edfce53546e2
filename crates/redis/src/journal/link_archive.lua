-- Replaces what the store remembers of its archive.
--
-- KEYS[1]  the hash `meta`
-- ARGV[2], ARGV[3]  the state and the identity that the caller has read
-- ARGV[4], ARGV[5]  the new ones
-- ARGV[6]  when the archive's history begins, or empty if that stays
-- Returns 1, or 0 if the store remembers something else.
--
--@flags allow-oom
--@include time
local fields = redis.call('HMGET', KEYS[1], 'archive_state', 'archive_identity')
local state, identity = unpack(fields, 1, 2)
if (state or 'unknown') ~= ARGV[2] or (identity or '0') ~= ARGV[3] then return 0 end
redis.call('HSET', KEYS[1], 'archive_state', ARGV[4], 'archive_identity', ARGV[5])
if ARGV[6] ~= '' then redis.call('HSET', KEYS[1], 'archive_since_ms', ARGV[6], 'archive_seen_ms', now_text) end
return 1
