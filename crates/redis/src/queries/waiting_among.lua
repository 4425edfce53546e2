-- Finds out which of some ascending numbers belong to waiting events. It reads no log.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key resent
--@keys lane queue
--@include waiting all_lanes
local waiting = {}
for _, lane in ipairs(endpoints[1].lanes) do
  local position, next_seq = first_from(lane, 0)
  for _, seq in ipairs(args.numbers) do
    if next_seq and next_seq < seq then position, next_seq = first_from(lane, seq) end
    if not next_seq then break end
    if next_seq == seq then
      waiting[#waiting + 1], position = seq, position + 1
      local following = waiting_metadata(lane, position)
      next_seq = following and seq_of(following)
    end
  end
end
table.sort(waiting)
return waiting
