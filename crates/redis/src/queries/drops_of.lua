-- Finds the drops of the events with an id.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key dropped drops
--@include scripts/frame
--@records drop dropped_event metadata
--@constants RESENT_DROP_SUFFIX
local endpoint, id, found = endpoints[1], args.event, {}
if not exists(endpoint) then return found end
for _, drop in ipairs(call('LRANGE', endpoint.drops, 0, -1)) do
  if string.find(drop, ' ' .. id, 1, true) and read_drop(drop).id == id then found[#found + 1] = drop end
end
local listed = call('HGET', endpoint.dropped, id)
if listed then
  local entry = read_dropped_event(listed)
  local event = read_metadata(entry.metadata)
  local suffix = event.resent == 1 and RESENT_DROP_SUFFIX or ''
  found[#found + 1] = make_drop(event.seq, entry.dropped_ms, entry.reason, event.event_type, id) .. suffix
end
return found
