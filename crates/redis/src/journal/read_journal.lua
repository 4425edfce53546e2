-- Reads some elements of a journal.
--
--@flags no-writes
--@include journal/journal_state
local BYTES_PER_CALL, ELEMENTS_PER_CALL, ELEMENTS_PER_COMMAND = 524288, 2048, 256
local partition = load_journal(args.partition)
local first = (args.after or partition.removed) - partition.removed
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
return elements_reply{
  now_ms = now_text, removed = partition.removed, removed_bytes = partition.removed_bytes, position = position,
  elements = elements, has_more = has_more, cuts = partition.cuts,
}
