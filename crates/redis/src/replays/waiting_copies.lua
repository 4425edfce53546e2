-- Finds the resent copies with some ids that still wait. It reads no backlog.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key resent
--@keys lane queue
--@include waiting all_lanes
local found = {}
for _, id in ipairs(args.ids) do
  for _, copy in ipairs(waiting_copies(endpoints[1], id)) do
    found[#found + 1] = waiting_metadata(copy.lane, copy.position)
  end
end
return found
