-- Reads the counts of an endpoint's conditions in the last hours.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame append/condition_counts
--@constants STATS_HOURS
local hours = {}
for hour = counted_hour - STATS_HOURS + 1, counted_hour do
  local matched, excluded, categories = read_condition_counts(endpoints[1], hour)
  if matched then
    hours[#hours + 1] = condition_hour_reply{hour = hour, matched = matched, excluded = excluded, categories = categories}
  end
end
return hours
