-- Counts event ids that the store does not know, although they were appended: a replica without them may have taken over.
--
--@flags no-writes
--@include scripts/chunks
local unknown = 0
for first, last in chunks(1, #args.digests) do
  local known = {}
  for _, hash in ipairs(args.hashes) do
    local found = redis.call('HMGET', hash, unpack(args.digests, first, last))
    for i = 1, #found do known[i] = known[i] or found[i] end
  end
  for i = 1, last - first + 1 do
    if not known[i] then unknown = unknown + 1 end
  end
end
return unknown
