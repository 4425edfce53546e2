-- Samples of events, for what cannot be counted in one script.
--@records metadata

-- Returns the position in a list that stands for this index. Redis walks through a list to each sample, so in a long list
-- the samples stay close to its ends.
local function sampled_position(index, events)
  local depth = math.min(events, 100000)
  local position = math.floor(index * depth / events)
  return 2 * position >= depth and position + events - depth or position
end

-- Returns the average published size of events, from samples at even distances. `metadata_at` may find none.
--
-- A high estimate would let limits drop events for bytes that do not exist. So unless all events are sampled, the result is two
-- standard errors below the mean, and at least the smallest sample.
local function low_average_bytes(events, metadata_at)
  local samples, found, sum, squares, smallest = math.min(events, 32), 0, 0, 0, nil
  for sample = 1, samples do
    local metadata = metadata_at(math.floor(events * (sample - 0.5) / samples))
    if metadata then
      local bytes = read_metadata(metadata).bytes
      found, sum, squares, smallest = found + 1, sum + bytes, squares + bytes * bytes, math.min(smallest or bytes, bytes)
    end
  end
  if found == 0 then return 0 end
  local mean = sum / found
  if found == events then return mean end
  return math.max(smallest, mean - 2 * math.sqrt(math.max(0, squares / found - mean * mean) / found))
end
