-- Reads some elements of a journal.
--
-- ARGV[2]  the number of elements before them, including removed ones; empty for the beginning
-- Returns {now in Unix ms, removed elements, their size, position, elements, 1 if more follow, cuts}. There are no
--         elements if the first one was removed.
--
--@flags no-writes
--@include journal_state
local BYTES_PER_CALL, ELEMENTS_PER_CALL, ELEMENTS_PER_COMMAND = 524288, 2048, 256
local partition = load_journal(1)
local first = (tonumber(ARGV[2]) or partition.removed) - partition.removed
local elements, bytes, count = {}, 0, 1
while first >= 0 and bytes < BYTES_PER_CALL and #elements < ELEMENTS_PER_CALL do
  local some = call('LRANGE', partition.journal, first + #elements, first + #elements + count - 1)
  for i = 1, #some do
    elements[#elements + 1], bytes = some[i], bytes + #some[i]
  end
  if #some < count then break end
  count = math.min(2 * count, ELEMENTS_PER_COMMAND)
end
local position = call('HGET', partition.key, 'journal_position')
local has_more = first < 0 or call('LLEN', partition.journal) > first + #elements
return {now_text, partition.removed, partition.removed_bytes, position, elements, has_more and 1 or 0, partition.cuts}
