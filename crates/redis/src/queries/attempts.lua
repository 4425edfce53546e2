-- Reads a page of an attempts log, newest first.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries
--@include scripts/frame logs/old_rows
local endpoint, before, limit = endpoints[1], args.before or math.huge, args.limit
if not exists(endpoint) then return attempts_reply{} end
OldRows.move(endpoint)

-- Returns the last `count` rows of a list with a number below `before`.
local function rows_before(list, count)
  local low = OldRows.count_rows_before(list, before)
  if low == 0 or count == 0 then return {} end
  return call('LRANGE', list, math.max(0, low - count), low - 1)
end

local removed = tonumber(call('HGET', endpoint.key, 'log_removed') or 0)
local newest = math.max(0, math.min(before - 1, removed + call('LLEN', endpoint.log)))
local oldest = math.max(newest - limit + 1, removed + 1)
local recent = newest >= oldest and call('LRANGE', endpoint.log, oldest - removed - 1, newest - removed - 1) or {}
local rest = limit - #recent
local failures, summaries = rows_before(endpoint.log_failures, rest), rows_before(endpoint.log_summaries, rest)
return attempts_reply{
  newest = newest, recent = recent, failures = failures, summaries = summaries, event_types = PackedSummary.log_types(endpoint),
}
