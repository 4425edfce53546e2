-- Returns whether Redis was restarted, by comparing its `run_id` with the stored one. The first call stores the id. After a
-- restart, the key stays empty until the caller has handled the restart and stores the new id.
--
-- The script writes twice so that Redis encloses the writes in MULTI and EXEC in the append-only file. That EXEC also ends
-- any transaction that a crash has left open there.
--
--@flags allow-oom
local previous = redis.call('GET', args.key)
if previous == args.run_id then return false end
redis.call('SET', args.key, '')
redis.call('SET', args.key, previous and '' or args.run_id)
return previous ~= false
