-- The most elements of a list that are passed to one command. `unpack` fails with about 8,000.
local CHUNK = 1000

-- Iterates over the numbers from `first` to `last` in chunks, and yields the first and last number of each.
local function chunks(first, last)
  local from = first - CHUNK
  return function()
    from = from + CHUNK
    if from <= last then return from, math.min(from + CHUNK - 1, last) end
  end
end
