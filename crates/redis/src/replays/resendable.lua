-- Finds the events that can be resent, with the next numbers.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key dropped dropped_by_number
--@keys lane queue kept
--@include lanes/kept scripts/all_lanes
local endpoint, after, limit = endpoints[1], args.after, args.limit
local dropped, kept = {}, {}
local ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, '(' .. after, '+inf', 'LIMIT', 0, limit)
for first, last in chunks(1, #ids) do
  for i, entry in ipairs(call('HMGET', endpoint.dropped, unpack(ids, first, last))) do dropped[first + i - 1] = entry end
end
for _, lane in ipairs(endpoint.lanes) do
  local age = 0
  local metadata = kept_metadata(lane, age)
  while metadata do
    local event = read_metadata(metadata)
    if event.seq <= after then break end
    if not is_erased(event) then kept[#kept + 1] = metadata end
    age = age + 1
    metadata = kept_metadata(lane, age)
  end
end
return resendable_reply{dropped = dropped, kept = kept}
