-- Adds to the counts of conditions in the current hour.
--
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame append/condition_counts
for position, endpoint in ipairs(endpoints) do
  if exists(endpoint) then
    local matched, excluded = read_condition_counts(endpoint, counted_hour)
    matched = (matched or 0) + args.counts[position].matched
    excluded = (excluded or 0) + args.counts[position].excluded
    local counts = string.format('%d %d %d', counted_hour, matched, excluded)
    call('HSET', endpoint.key, conditions_field(counted_hour), counts)
  end
end
