-- Finds waiting events by their numbers, which increase within a lane, and resent ones by their ids.
--
-- The hash `resent` has records `resent_copy` for the id of each resent event, also for those that no longer wait.
--@include queue
--@records resent_copy

-- Returns the position of a lane's first waiting event with this number or a higher one, and its number.
local function first_from(lane, seq)
  local head = lane.waiting_events > 0 and waiting_metadata(lane, 0)
  if not head then return 0 end
  -- Numbers are unique, which bounds the position from both sides. If they have no gaps, the bounds are equal.
  local high = math.max(0, math.min(lane.waiting_events, seq - seq_of(head)))
  local low = math.max(0, math.min(high, lane.waiting_events - (lane.endpoint.last_seq - seq + 1)))
  while low < high do
    local middle = math.floor((low + high) / 2)
    local metadata = waiting_metadata(lane, middle)
    if metadata and seq_of(metadata) < seq then low = middle + 1 else high = middle end
  end
  local metadata = low < lane.waiting_events and waiting_metadata(lane, low)
  return low, metadata and seq_of(metadata)
end

-- Returns the resent events with this id that still wait, each with `seq`, `lane` and `position`.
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
