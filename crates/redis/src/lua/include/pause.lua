-- Adds a time in which the archive was off to the gaps of a journal.
--
-- If the partition's hash is damaged, the gap stays in the set `deferred_gaps`. Every reader asks for the journal's status, which
-- adds the deferred gaps first, so no answer after the repair lacks them.
--@include journal_gap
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
  local gaps = redis.call('SMEMBERS', partition.deferred_gaps)
  if #gaps == 0 then return end
  for _, gap in ipairs(gaps) do add_pause(partition.key, gap) end
  -- A hash that is new or marked as lost may yet be replaced by the right one, which needs the gaps too.
  local fields = redis.call('HMGET', partition.key, 'identity', 'lost')
  local identity, mark = unpack(fields, 1, 2)
  if identity and not mark then redis.call('DEL', partition.deferred_gaps) end
end
