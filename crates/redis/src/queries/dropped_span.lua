-- Finds the events that were dropped in a period, in the order of their numbers. One bounded step.
--
-- ARGV[4]  the beginning of the period, in ms
-- ARGV[5]  its end, exclusive
-- ARGV[6]  only events with a higher number; empty for all
-- ARGV[7]  the number of events to examine
-- Returns {number of the last event examined, or 0 at the end of the list; ids}.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key dropped_by_number dropped_by_time
--@include frame
local endpoint, since, before, after, limit = endpoints[1], tonumber(ARGV[4]), tonumber(ARGV[5]), ARGV[6], tonumber(ARGV[7])
local lowest = after == '' and '-inf' or '(' .. after
local examined = call('ZRANGEBYSCORE', endpoint.dropped_by_number, lowest, '+inf', 'WITHSCORES', 'LIMIT', 0, limit)
local found = {}
for i = 1, #examined, 2 do
  local dropped_ms = tonumber(call('ZSCORE', endpoint.dropped_by_time, examined[i]))
  if since <= dropped_ms and dropped_ms < before then found[#found + 1] = examined[i] end
end
return {#examined < 2 * limit and 0 or examined[#examined], found}
