-- Finds the events that were dropped in a period, in the order of their numbers. One bounded step.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key dropped_by_number dropped_by_time
--@include scripts/frame
local endpoint, limit = endpoints[1], args.limit
local lowest = args.after and '(' .. args.after or '-inf'
local examined = call('ZRANGEBYSCORE', endpoint.dropped_by_number, lowest, '+inf', 'WITHSCORES', 'LIMIT', 0, limit)
local found = {}
for i = 1, #examined, 2 do
  local dropped_ms = tonumber(call('ZSCORE', endpoint.dropped_by_time, examined[i]))
  if args.since_ms <= dropped_ms and dropped_ms < args.before_ms then found[#found + 1] = examined[i] end
end
return span_reply{events = found, next = #examined >= 2 * limit and examined[#examined]}
