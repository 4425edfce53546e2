-- Stores a text that expires, unless there is one.
--
-- KEYS[1]  the text
-- ARGV[2]  the text
-- ARGV[3]  its duration, in ms
-- Returns the existing text, or nil.
--
--@flags allow-oom
--@include ephemeral
local existing = unexpired_text(redis.call('GET', KEYS[1]))
if existing then return existing end
-- The key's own expiry only frees its memory. It is later, because the store's time decides.
redis.call('SET', KEYS[1], make_ephemeral(now + tonumber(ARGV[3]), ARGV[2]), 'PX', 2 * tonumber(ARGV[3]))
return false
