-- Stores a text that expires, unless there is one.
--
--@flags allow-oom
--@include ephemeral/ephemeral
local existing = unexpired_text(redis.call('GET', args.key))
if existing and not args.replaces then return existing end
-- The key's own expiry only frees its memory. It is later, because the store's time decides.
redis.call('SET', args.key, make_ephemeral(now + args.duration_ms, args.text), 'PX', 2 * args.duration_ms)
return false
