-- Finds out how far back an attempts log reaches.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries
--@include scripts/frame logs/old_rows
local endpoint = endpoints[1]
if not exists(endpoint) then return reach_reply{} end
OldRows.move(endpoint)
local fields = call('HMGET', endpoint.key, 'log_removed', 'history_cut_ms')
local removed, lists, firsts = tonumber(fields[1] or 0), {endpoint.log_failures, endpoint.log_summaries}, {}
for _, list in ipairs(lists) do firsts[#firsts + 1] = call('LINDEX', list, 0) or nil end
table.sort(firsts, function(one, other) return OldRows.row_number(one) < OldRows.row_number(other) end)
local recent = call('LINDEX', endpoint.log, 0)
if recent then firsts[#firsts + 1] = make_numbered_row(removed + 1, recent) end

-- Whether the old rows have all numbers from this one on. The recent rows have no gaps.
local function is_complete_from(number)
  local count = 0
  for _, list in ipairs(lists) do count = count + call('LLEN', list) - OldRows.count_rows_before(list, number) end
  return number + count == removed + 1
end

local complete_since_ms = 0
for _, first in ipairs(firsts) do
  if is_complete_from(OldRows.row_number(first)) then
    -- Rows among lost writes leave no gap in the numbers.
    complete_since_ms = math.max(OldRows.row_ended_ms(first), tonumber(call('HGET', partitions[1].key, 'set_back_ms') or 0))
    break
  end
end
return reach_reply{
  oldest_ms = firsts[1] and OldRows.row_ended_ms(firsts[1]), complete_since_ms = complete_since_ms, cut_ms = fields[2],
}
