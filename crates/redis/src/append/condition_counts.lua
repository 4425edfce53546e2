-- How many events the conditions of an endpoint have let through and excluded, by hour.
--
-- The field `conditions.<hour of the day>` of the endpoint's hash has `<hours since 1970> <matched> <excluded>`, and a further
-- line for each category of the excluded events. The same hour of the next day replaces it.
--@include scripts/time scripts/policy
--@constants STATS_HOURS HOUR_MS
local counted_hour = math.floor(now / HOUR_MS)

local function conditions_field(hour) return 'conditions.' .. decimal(hour % STATS_HOURS) end

-- Returns the numbers of matched and excluded events in an hour and the list of categories, or nothing.
local function read_condition_counts(endpoint, hour)
  local stored = call('HGET', endpoint.key, conditions_field(hour)) or ''
  local stored_hour, matched, excluded = string.match(stored, '^(%d+) (%d+) (%d+)')
  if tonumber(stored_hour) ~= hour then return end
  local categories = {}
  for line in string.gmatch(stored, '\n([^\n]+)') do categories[#categories + 1] = line end
  return tonumber(matched), tonumber(excluded), categories
end
