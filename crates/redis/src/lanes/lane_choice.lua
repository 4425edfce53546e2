-- Chooses the lane of an event that is already stored, as `routing::route` does for a new one.
--@include lanes/generations
--@constants ABSENT

-- Returns the lanes of the call by the number of their generation, each in order.
local function lanes_by_generation(endpoint)
  local by_number = {}
  for _, lane in ipairs(endpoint.lanes) do
    local number = Generations.number_of(lane)
    by_number[number] = by_number[number] or {}
    table.insert(by_number[number], lane)
  end
  return by_number
end

-- Returns the lane of a contact among those of a generation: its 64-bit hash modulo the number of lanes. The hash is split
-- into two halves, because Lua's numbers are exact up to 53 bits.
local function lane_of(contact, targets)
  if contact == ABSENT then return targets[1] end
  local high, low, count = tonumber(string.sub(contact, 1, 8), 16), tonumber(string.sub(contact, 9), 16), #targets
  return targets[((high % count) * (4294967296 % count) + low) % count + 1]
end
