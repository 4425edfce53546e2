-- Adds to the counts of conditions in the current hour.
--
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame append/condition_counts
--@constants EXCLUDED_CATEGORIES_MAX

-- Adds the categories that a list lacks, as long as it has room.
local function add_categories(list, categories)
  local is_listed = {}
  for _, category in ipairs(list) do is_listed[category] = true end
  for _, category in ipairs(categories) do
    if #list < EXCLUDED_CATEGORIES_MAX and not is_listed[category] then list[#list + 1] = category end
  end
end

for position, endpoint in ipairs(endpoints) do
  if exists(endpoint) then
    local matched, excluded, categories = read_condition_counts(endpoint, counted_hour)
    matched = (matched or 0) + args.counts[position].matched
    excluded = (excluded or 0) + args.counts[position].excluded
    local lines = categories or {}
    add_categories(lines, args.counts[position].categories)
    table.insert(lines, 1, string.format('%d %d %d', counted_hour, matched, excluded))
    call('HSET', endpoint.key, conditions_field(counted_hour), table.concat(lines, '\n'))
  end
end
