-- The gaps of a journal, in these fields of the partition's hash:
--
-- journal_gap, journal_last_gap   the record `gap`: the one that waits, and the latest one
-- journal_gap_of                  the only workspace that they concern, or empty
-- journal_earlier_gap             if there is such a workspace, the latest gap that may concern the others
--@records gap

-- Adds lost records to the gap that waits, and returns it. `workspace` is empty unless all are of that one.
local function add_gap(key, since_ms, until_ms, records, workspace)
  local fields = redis.call('HMGET', key, 'journal_gap', 'journal_last_gap', 'journal_gap_of')
  local waiting, last, last_of = unpack(fields, 1, 3)
  local known = waiting and read_gap(waiting) or {since_ms = since_ms, until_ms = until_ms, records = 0}
  if workspace ~= last_of and waiting then
    workspace = ''
  elseif workspace ~= last_of and workspace ~= '' and last then
    redis.call('HSET', key, 'journal_earlier_gap', last)
  end
  local gap = make_gap(math.min(known.since_ms, since_ms), math.max(known.until_ms, until_ms), known.records + records)
  redis.call('HSET', key, 'journal_gap', gap, 'journal_last_gap', gap, 'journal_gap_of', workspace)
  return gap
end
