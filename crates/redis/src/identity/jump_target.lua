-- Where numbers continue when the last ones that were used are unknown.
--@include scripts/time

-- They follow the clock, which is ahead of any of them. Adding a fixed distance would give the same numbers to two copies of
-- the data, so that is left for a clock that is behind.
local function jumped(last_number)
  -- The first day of 2026. Small numbers take less memory in the attempts log.
  local CLOCK_BEGINS_MS, NUMBERS_PER_MS, DISTANCE = 1767225600000, 10, 1e9
  local by_clock = (now - CLOCK_BEGINS_MS) * NUMBERS_PER_MS
  return by_clock > last_number and by_clock or last_number + DISTANCE
end
