-- Stores a text that expires, unless there is one.
--
-- KEYS[1]  the text
-- ARGV[2]  the text
-- ARGV[3]  its duration, in ms
-- ARGV[4]  if given, an existing text is replaced
-- Returns the existing text if it stays, or nil.
--
--@flags allow-oom
--@include ephemeral
local existing = unexpired_text(redis.call('GET', KEYS[1]))
if existing and not ARGV[4] then return existing end
-- The key's own expiry only frees its memory. It is later, because the store's time decides.
redis.call('SET', KEYS[1], make_ephemeral(now + tonumber(ARGV[3]), ARGV[2]), 'PX', 2 * tonumber(ARGV[3]))
return false
