-- Counts event ids that the store does not know, although they were appended: a replica without them may have taken over.
--
-- KEYS  the hashes of ids that were seen
-- ARGV  the digests of the ids
-- Returns their number.
--
--@flags no-writes
--@include chunks
local unknown = 0
for first, last in chunks(1, #ARGV) do
  local known = {}
  for hash = 1, #KEYS do
    local found = redis.call('HMGET', KEYS[hash], unpack(ARGV, first, last))
    for i = 1, #found do known[i] = known[i] or found[i] end
  end
  for i = 1, last - first + 1 do
    if not known[i] then unknown = unknown + 1 end
  end
end
return unknown
