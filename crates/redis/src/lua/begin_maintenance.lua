-- Begins a round of a partition's maintenance. It forgets old event ids, which a full store needs: it refuses the appends
-- that otherwise do so.
--
-- KEYS[1]  the partition's hash
-- KEYS[2]  its key `releasing`
-- KEYS[3]  its key `purging`
-- KEYS[4], KEYS[5], KEYS[6], KEYS[7], KEYS[8]  its sets of seen ids
-- ARGV[3]  the maximum number of unfinished operations of each kind
-- Returns {the memory of the ids in bytes, endpoints that have to be released, endpoints that have to be purged}.
--
--@flags allow-oom
--@include seen memory_usage
local ID_BYTES = 46
local ids_bytes = 0
if call('EXISTS', KEYS[4], KEYS[5], KEYS[6], KEYS[7], KEYS[8]) > 0 then
  local partition = {key = KEYS[1]}
  for i = 4, #KEYS do partition['seen_' .. (i - 4)] = KEYS[i] end
  for _, set in ipairs((seen_sets(partition))) do ids_bytes = ids_bytes + memory_of(set, call('SCARD', set), ID_BYTES) end
end
return {ids_bytes, call('SRANDMEMBER', KEYS[2], ARGV[3]), call('HRANDFIELD', KEYS[3], ARGV[3])}
