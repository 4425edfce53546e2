-- The record of an endpoint's dropped list, in the field `dropped` of its hash.
--@include scripts/frame
--@records dropped_list dropped_event
local DroppedList = {}

-- Returns the record `dropped_list`.
function DroppedList.of(endpoint)
  endpoint.dropped_list = endpoint.dropped_list or read_dropped_list(call('HGET', endpoint.key, 'dropped'))
  return endpoint.dropped_list
end

function DroppedList.save(endpoint) call('HSET', endpoint.key, 'dropped', pack_dropped_list(endpoint.dropped_list)) end

-- The caller saves the record.
function DroppedList.resize(endpoint, events, bytes)
  local list = DroppedList.of(endpoint)
  -- After damage, the record can be lower than what the list has.
  list.events = math.max(0, list.events + events)
  list.bytes = list.events > 0 and math.max(0, list.bytes + bytes) or 0
  if list.events == 0 then list.unwarned_since_ms = 0 end
end

-- Returns the number of entries, of bodies, and of ids in each index. Raises an error if a key has the wrong type.
function DroppedList.sizes(endpoint)
  return call('HLEN', endpoint.dropped), call('HLEN', endpoint.dropped_bodies),
    call('ZCARD', endpoint.dropped_by_number), call('ZCARD', endpoint.dropped_by_time)
end

-- Whether the keys of the dropped list have the right types.
function DroppedList.is_readable(endpoint)
  if endpoint.is_dropped_readable == nil then endpoint.is_dropped_readable = pcall(DroppedList.sizes, endpoint) end
  return endpoint.is_dropped_readable
end

-- Returns how many dropped events are no longer stored, or 0 if a newer event has been delivered. All lanes must be loaded.
function DroppedList.gone_events(endpoint)
  local list = DroppedList.of(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.delivered_below > list.gone_seq + 1 then return 0 end
  end
  return list.gone
end

-- Returns the metadata of an entry of the hash `dropped`.
function DroppedList.metadata_of(entry) return read_dropped_event(entry).metadata end
