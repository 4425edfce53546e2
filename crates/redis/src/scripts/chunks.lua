-- The most elements of a list that are passed to one command. `unpack` fails with about 8,000.
local CHUNK = 1000

local function next_chunk(last, previous)
  local from = previous + CHUNK
  if from <= last then return from, math.min(from + CHUNK - 1, last) end
end

-- Iterates over the numbers from `first` to `last` in chunks, and yields the first and last number of each.
local function chunks(first, last) return next_chunk, last, first - CHUNK end

-- Runs a command with the elements of a list, in chunks. Pairs of elements stay together.
local function call_with_all(command, key, list)
  for from = 1, #list, CHUNK do
    local to = math.min(from + CHUNK - 1, #list)
    redis.call(command, key, unpack(list, from, to))
  end
end
