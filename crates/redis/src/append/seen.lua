-- Event ids that were seen within the dedupe window, as digests.
--
-- A partition has five hashes, which are used in turn, one for each quarter of the window: the current one and the previous
-- four. The fields `seen_set` (the index of the current one, from 0) and `seen_set_ends_ms` of the partition's hash say
-- when the next one is due. The value of an id is the digest of its first event's content, or empty if that is unknown.
--
-- Data from before format 5 has the ids in a set beside each hash. These sets are read until their turn ends.
--@include scripts/time scripts/policy
--@constants SEEN_SETS

-- Returns the position of the current hash and set. Clears those that are due for reuse.
-- The caller has read the two fields into the partition's table.
local function current_seen(partition, hashes, sets)
  local current, ends_ms = tonumber(partition.seen_set or 0), tonumber(partition.seen_set_ends_ms or 0)
  if now >= ends_ms then
    local next_sets = math.min(math.floor((now - ends_ms) / policy.dedupe_period_ms) + 1, SEEN_SETS)
    for _ = 1, next_sets do
      current = (current + 1) % SEEN_SETS
      call('UNLINK', hashes[current + 1], sets[current + 1])
    end
    ends_ms = (math.floor(now / policy.dedupe_period_ms) + 1) * policy.dedupe_period_ms
    call('HSET', partition.key, 'seen_set', current, 'seen_set_ends_ms', decimal(ends_ms))
    partition.seen_set, partition.seen_set_ends_ms = current, ends_ms
  end
  return current + 1
end
