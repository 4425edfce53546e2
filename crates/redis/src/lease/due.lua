-- Finds lanes that are due.
--
-- KEYS     sets of due lanes
-- ARGV[2…] per set the maximum number of lanes
-- Returns {now, lanes of the first set, …}. The lanes of a set are a sequence of name and due time in ms, longest due
--         first.
--
-- The script writes nothing, but has the same flag as the commit scripts. Redis therefore refuses it whenever it refuses them.
--
--@flags allow-oom
--@include time
local reply = {now_text}
for i = 1, #KEYS do
  reply[i + 1] = redis.call('ZRANGEBYSCORE', KEYS[i], '-inf', now_text, 'WITHSCORES', 'LIMIT', 0, ARGV[i + 1])
end
return reply
