-- Lets only this run of `migrate` write behind a fence, unless a later one has begun.
--
-- KEYS[1]  the fence; see include/fenced_commands.lua
-- ARGV[1]  the number of this run, or 0 to take the next one
-- Returns the number of the latest run.
--
--@flags allow-oom
local latest, run = tonumber(redis.call('HGET', KEYS[1], 'migration_run') or 0), tonumber(ARGV[1])
latest = run == 0 and latest + 1 or math.max(latest, run)
redis.call('HSET', KEYS[1], 'migration_run', latest)
return latest
