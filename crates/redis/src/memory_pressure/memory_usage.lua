-- The memory of a key. Redis estimates it from a few elements, so the cost does not depend on their number.
local has_memory_usage = true

-- Returns the bytes of a key with this many elements. `usual_bytes` for each is assumed if the server refuses to tell.
local function memory_of(key, elements, usual_bytes)
  if elements == 0 then return 0 end
  local bytes = has_memory_usage and redis.pcall('MEMORY', 'USAGE', key, 'SAMPLES', 5)
  if type(bytes) == 'table' then has_memory_usage = false end
  return has_memory_usage and (bytes or 0) or elements * usual_bytes
end
