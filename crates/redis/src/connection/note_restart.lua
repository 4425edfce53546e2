-- Notes which process of the server has the data.
--
-- The two writes are a transaction in the append-only file. This ends a transaction that a crash has left open there.
--
--@flags allow-oom
local previous = redis.call('GET', args.key)
if previous == args.run_id then return false end
redis.call('SET', args.key, '')
redis.call('SET', args.key, previous and '' or args.run_id)
return previous ~= false
