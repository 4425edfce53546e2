-- The size of an endpoint's dropped list, in the field `dropped` of its hash.
--@include frame
--@records dropped_list dropped_event

-- Returns the number of `events` and `bytes`.
local function dropped_list(endpoint)
  endpoint.dropped_list = endpoint.dropped_list or read_dropped_list(call('HGET', endpoint.key, 'dropped'))
  return endpoint.dropped_list
end

local function resize_dropped_list(endpoint, events, bytes)
  local list = dropped_list(endpoint)
  list.events, list.bytes = list.events + events, list.bytes + bytes
  call('HSET', endpoint.key, 'dropped', pack_dropped_list(list))
end

-- Returns the metadata of an entry of the hash `dropped`.
local function metadata_of_dropped(entry) return read_dropped_event(entry).metadata end
