-- Reads the counts of an endpoint's conditions in the last hours.
--
-- Returns {hours since 1970, matched events, excluded events} for each hour that has counts, oldest first.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include frame condition_counts
--@constants STATS_HOURS
local hours = {}
for hour = counted_hour - STATS_HOURS + 1, counted_hour do
  local matched, excluded = read_condition_counts(endpoints[1], hour)
  if matched then hours[#hours + 1] = {hour, matched, excluded} end
end
return hours
