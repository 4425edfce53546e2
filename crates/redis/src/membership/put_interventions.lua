-- Stores the record of interventions, if its version is the next one. An operator must be able to do so in a full store.
--
--@flags allow-oom
local stored = redis.call('HGET', args.meta, 'interventions')
if stored == args.record then return true end
if (stored and cjson.decode(stored).version or 0) + 1 ~= args.version then return false end
redis.call('HSET', args.meta, 'interventions', args.record)
return true
