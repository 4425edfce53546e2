-- Adds a time in which the archive was off to the gaps of a journal.
--
-- If the partition's hash is damaged, the gap stays in the set `deferred_gaps`. Every reader asks for the journal's status, which
-- adds the deferred gaps first, so no answer after the repair lacks them. The hash records which of them it has, in the fields
-- `has_gap <gap>`. The set keeps them all, because an operator may replace the hash more than once.
--@include journal/journal_gap
--@records gap

local function add_pause(key, gap)
  local pause, waiting = read_gap(gap), redis.call('HGET', key, 'journal_gap')
  if waiting and not read_gap(waiting).since_ms then
    -- A gap that cannot be read may have begun at any time.
    redis.call('HDEL', key, 'journal_gap')
    pause.since_ms = 1
  end
  add_gap(key, pause.since_ms, pause.until_ms, 0, '')
end

local function add_deferred_gaps(partition)
  for _, gap in ipairs(redis.call('SMEMBERS', partition.deferred_gaps)) do
    local field = 'has_gap ' .. gap
    if redis.call('HEXISTS', partition.key, field) == 0 then
      add_pause(partition.key, gap)
      redis.call('HSET', partition.key, field, '1')
    end
  end
end
