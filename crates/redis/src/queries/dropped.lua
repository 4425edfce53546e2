-- Reads a page of the dropped list, which is in the order of the events' numbers.
--
-- ARGV[4]  `after` or `before`: whether the numbers are above or below the position
-- ARGV[5]  the position; empty for all events
-- ARGV[6]  the maximum number of events
-- Returns per event {the record `dropped_event`, body, shared body}, those next to the position first.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number
--@keys lane
--@include queue dropped_list
local endpoint, position = endpoints[1], ARGV[5]
local ids
if ARGV[4] == 'before' then
  ids = call('ZREVRANGEBYSCORE', endpoint.dropped_by_number, '(' .. position, '-inf', 'LIMIT', 0, ARGV[6])
else
  local lowest = position == '' and '-inf' or '(' .. position
  ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, lowest, '+inf', 'LIMIT', 0, ARGV[6])
end
local page = {}
for i = 1, #ids do
  local entry = call('HGET', endpoint.dropped, ids[i])
  local shared_body = shared_body_of(endpoint.workspace.partition, metadata_of_dropped(entry))
  page[i] = {entry, call('HGET', endpoint.dropped_bodies, ids[i]) or '', shared_body}
end
return page
