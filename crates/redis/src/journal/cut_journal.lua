-- Deletes the oldest elements of a journal. One bounded step.
--
--@flags allow-oom
--@include journal/journal_state
local BYTES_PER_CALL = 1048576
local partition, bytes_max = load_journal(args.partition), args.bytes_max
local until_bytes, last_ms = partition.removed_bytes + BYTES_PER_CALL, nil
-- After a step back of the clock, the times are not in order.
local records, since_ms, until_ms = 0, math.huge, 0
local has_more = false
local element = call('LINDEX', partition.journal, 0)
while element do
  local at_ms = time_of(element)
  -- The positions of the records that stay must not change, and they count from the first one of their millisecond.
  if at_ms ~= last_ms then
    if partition.bytes - partition.removed_bytes <= bytes_max then break end
    if partition.removed_bytes >= until_bytes then
      has_more = true
      break
    end
  end
  remove_first(partition, element)
  if not string.find(element, '^%d+ n$') then records, since_ms = records + 1, math.min(since_ms, at_ms) end
  until_ms = math.max(until_ms, at_ms)
  element, last_ms = call('LINDEX', partition.journal, 0), at_ms
end
save_removed(partition)
if records > 0 then add_gap(partition.key, since_ms, until_ms, records, '') end
return cut_reply{has_more = has_more, records = records}
