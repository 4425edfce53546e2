-- Reads a page of the dropped list, which is in the order of the events' numbers.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number
--@keys lane
--@include lanes/queue dropped/dropped_list
local endpoint, position = endpoints[1], args.page.position
local ids
if args.page.is_backward then
  ids = call('ZREVRANGEBYSCORE', endpoint.dropped_by_number, '(' .. position, '-inf', 'LIMIT', 0, args.page.limit)
else
  local lowest = position and '(' .. position or '-inf'
  ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, lowest, '+inf', 'LIMIT', 0, args.page.limit)
end
local page = {}
for i = 1, #ids do
  local entry = call('HGET', endpoint.dropped, ids[i])
  local shared_body = shared_body_of(endpoint.workspace.partition, DroppedList.metadata_of(entry))
  page[i] = dropped_reply{entry = entry, body = call('HGET', endpoint.dropped_bodies, ids[i]), shared_body = shared_body}
end
return page
