-- Finds resent events that wait, by their ids.
--
-- The hash `resent` has records `resent_copy` for the id of each resent event, also for those that no longer wait.
--@include lanes/seek
--@records resent_copy

-- Returns the resent events with this id that still wait, in the order of their numbers. Each has `seq`, `lane` and `position`.
local function waiting_copies(endpoint, id)
  local waiting = {}
  for text in string.gmatch(call('HGET', endpoint.resent, id) or '', '[^,]+') do
    local copy = read_resent_copy(text)
    for _, lane in ipairs(endpoint.lanes) do
      local position, found
      if lane.id == copy.lane_id then position, found = first_from(lane, copy.seq) end
      if found == copy.seq then waiting[#waiting + 1] = {seq = found, lane = lane, position = position} end
    end
  end
  -- A restored copy is recorded after newer ones.
  table.sort(waiting, function(a, b) return a.seq < b.seq end)
  return waiting
end

-- Records that a resent event waits in a lane.
local function record_copy(lane, id, seq)
  local copies = {}
  for _, copy in ipairs(waiting_copies(lane.endpoint, id)) do
    if copy.seq ~= seq then copies[#copies + 1] = make_resent_copy(copy.seq, copy.lane.id) end
  end
  copies[#copies + 1] = make_resent_copy(seq, lane.id)
  call('HSET', lane.endpoint.resent, id, table.concat(copies, ',') .. ',')
end
