-- Finds out which of some ascending numbers belong to waiting events. One bounded step.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include lanes/seek spill/spill scripts/all_lanes
-- A number that is at most `NEAR` ahead is reached by reading on.
local COST_PER_STEP, NEAR = 3000, 64

-- Advances a lane to its first event with this number or a higher one. Returns the number of that event.
local function next_from(lane, seq)
  if not lane.read_next or lane.next_seq and seq - lane.next_seq > NEAR then
    local position
    position, lane.next_seq = first_from(lane, seq)
    lane.read_next = waiting_from(lane, position + 1, math.ceil(NEAR / #lanes))
  end
  while lane.next_seq and lane.next_seq < seq do
    local metadata = lane.read_next()
    lane.next_seq = metadata and seq_of(metadata)
  end
  return lane.next_seq
end

local function is_waiting(endpoint, seq)
  if seq > Spill.cursor(endpoint) then return Spill.events_until(endpoint, seq) > Spill.events_until(endpoint, seq - 1) end
  for _, lane in ipairs(lanes) do
    if next_from(lane, seq) == seq then return true end
  end
  return false
end

local waiting, examined = {}, 0
for i, seq in ipairs(args.numbers) do
  if is_waiting(endpoints[1], seq) then waiting[#waiting + 1] = seq end
  examined = i
  if seeking.cost >= COST_PER_STEP or seeking.bytes >= seeking.BYTES_PER_READ then break end
end
return waiting_reply{numbers = waiting, examined = examined}
