-- Replaces values that have not changed since they were read.
local read, write = 'HGET', 'HSET'
if args.is_list then read, write = 'LINDEX', 'LSET' end
for _, change in ipairs(args.changes) do
  if redis.call(read, args.key, change.read_at) == change.read then redis.call(write, args.key, change.target, change.value) end
end
