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
local function average_bytes(events, metadata_at)
  local samples, found, bytes = math.min(events, 32), 0, 0
  for sample = 1, samples do
    local metadata = metadata_at(math.floor(events * (sample - 0.5) / samples))
    if metadata then found, bytes = found + 1, bytes + read_metadata(metadata).bytes end
  end
  return bytes / math.max(1, found)
end
