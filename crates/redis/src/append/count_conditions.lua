-- Adds to the counts of conditions in the current hour.
--
-- ARGV[4…]  for each endpoint, the numbers of matched and of excluded events
-- Returns 1.
--
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include frame condition_counts
for position, endpoint in ipairs(endpoints) do
  if exists(endpoint) then
    local matched, excluded = read_condition_counts(endpoint, counted_hour)
    matched = (matched or 0) + tonumber(ARGV[2 + 2 * position])
    excluded = (excluded or 0) + tonumber(ARGV[3 + 2 * position])
    local counts = string.format('%d %d %d', counted_hour, matched, excluded)
    call('HSET', endpoint.key, conditions_field(counted_hour), counts)
  end
end
return 1
