-- Finds the resent copies with some ids that still wait. One bounded step.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key resent
--@keys lane queue
--@include lanes/seek replays/waiting scripts/all_lanes
local COST_PER_STEP = 2000
local found, examined = {}, 0
for i, id in ipairs(args.ids) do
  for _, copy in ipairs(waiting_copies(endpoints[1], id)) do
    found[#found + 1] = waiting_metadata(copy.lane, copy.position)
    seeking.cost = seeking.cost + seek_cost(copy.position, copy.lane.waiting_events)
  end
  examined = i
  if seeking.cost >= COST_PER_STEP then break end
end
return copies_reply{found = found, examined = examined}
