-- For the scripts that give numbers to events. See `numbering.rs`.
--
-- Their last argument has the record `expectation` for each partition, each followed by a comma.
--@include frame identity
--@records expectation
--@constants UNKNOWN_IDENTITY

-- Counts this call in each partition, and returns the counts. Returns nil and an error if a partition lacks something that
-- the caller has seen. The same command reads what `seen_keys` needs.
local function count_appends()
  local next_expectation, counts = string.gmatch(ARGV[#ARGV], '[^,]+'), {}
  for i, partition in ipairs(partitions) do
    local expected = read_expectation(next_expectation())
    local stored = call('HMGET', partition.key, 'identity', 'age_s', 'lost', 'appends', expected.own_field, 'jumped_to',
      'is_jumping', 'seen_set', 'seen_set_ends_ms')
    local identity, age_s, mark, appends, appended, jumped_to, is_jumping, seen_set, seen_set_ends_ms = unpack(stored, 1, 9)
    partition.seen_set, partition.seen_set_ends_ms = seen_set, seen_set_ends_ms
    counts[i] = 0
    if expected.identity ~= UNKNOWN_IDENTITY then
      -- An empty partition would take every event for one that no endpoint wants.
      if mark or identity ~= expected.identity or tonumber(age_s or 0) < expected.age_min_s then
        return nil, redis.error_reply('LOST a partition lacks the data that this process has seen')
      end
      appends = tonumber(appends or 0)
      if is_jumping or appends < expected.appends or own_appends(appended, jumped_to) < expected.own_appends then
        return nil, redis.error_reply('SETBACK a partition lacks its last appends; its sequence numbers have to jump first')
      end
      counts[i] = decimal(appends + 1)
      call('HSET', partition.key, 'appends', counts[i], expected.own_field, counts[i])
    end
  end
  return counts
end
