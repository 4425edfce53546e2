-- Lets only this run of `migrate` write behind a fence, unless a later one has begun.
--
--@flags allow-oom
local latest = tonumber(redis.call('HGET', args.fence, 'migration_run') or 0)
latest = args.run and math.max(latest, args.run) or latest + 1
redis.call('HSET', args.fence, 'migration_run', latest)
return latest
