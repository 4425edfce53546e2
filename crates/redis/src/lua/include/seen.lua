-- Event ids that were seen within the dedupe window, as digests.
--
-- A partition has five sets, which are used in turn, one for each quarter of the window: the current one and the previous
-- four. The fields `seen_set` (the index of the current set, from 0) and `seen_set_ends_ms` of the partition's hash say
-- when the next one is due.
--@include time policy
--@constants SEEN_SETS

-- Returns the keys of all sets, and that of the current one. Clears those that are due for reuse.
local function seen_sets(partition)
  local sets = {partition.seen_0, partition.seen_1, partition.seen_2, partition.seen_3, partition.seen_4}
  local fields = call('HMGET', partition.key, 'seen_set', 'seen_set_ends_ms')
  local current, ends_ms = tonumber(fields[1] or 0), tonumber(fields[2] or 0)
  if now >= ends_ms then
    local next_sets = math.min(math.floor((now - ends_ms) / policy.dedupe_period_ms) + 1, SEEN_SETS)
    for _ = 1, next_sets do
      current = (current + 1) % SEEN_SETS
      call('UNLINK', sets[current + 1])
    end
    ends_ms = (math.floor(now / policy.dedupe_period_ms) + 1) * policy.dedupe_period_ms
    call('HSET', partition.key, 'seen_set', current, 'seen_set_ends_ms', decimal(ends_ms))
  end
  return sets, sets[current + 1]
end
