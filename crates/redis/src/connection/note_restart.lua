-- Returns 1 if the server has loaded this data since a restart, and 0 if it is the same process as before or the first one.
--
-- The two writes are a transaction in the append-only file. This ends a transaction that a crash has left open there.
--
-- KEYS[1]  the `run_id` of the process that had the data
-- ARGV[1]  the `run_id` of the current process
--
--@flags allow-oom
local previous = redis.call('GET', KEYS[1])
if previous == ARGV[1] then return 0 end
redis.call('SET', KEYS[1], '')
redis.call('SET', KEYS[1], previous and '' or ARGV[1])
return previous and 1 or 0
