-- Bodies that several lanes share. The hash `bodies` has each once, and `body_uses` counts its events.
--@include scripts/policy scripts/chunks
--@constants METADATA_BODY_ID ELEMENTS_PER_EVENT
local NO_SHARED_BODY = ''

-- Returns the shared body of the event with this metadata, or an empty text if it has its own.
local function shared_body_of(partition, metadata)
  local body_id = string.match(metadata, METADATA_BODY_ID)
  return body_id ~= NO_SHARED_BODY and call('HGET', partition.bodies, body_id) or ''
end

-- Releases a shared body. When its last event has gone, the body is deleted.
local function release_body(partition, body_id)
  if body_id ~= NO_SHARED_BODY and call('HINCRBY', partition.body_uses, body_id, '-1') <= 0 then
    call('HDEL', partition.body_uses, body_id)
    call('HDEL', partition.bodies, body_id)
  end
end

-- The same for the bodies of many events, with few commands.
local function release_bodies(partition, events)
  local ids, released = {}, {}
  for i = 1, #events do
    local id = events[i].body_id
    if id ~= NO_SHARED_BODY then
      if not released[id] then ids[#ids + 1] = id end
      released[id] = (released[id] or 0) + 1
    end
  end
  local uses, used, unused = {}, {}, {}
  for first, last in chunks(1, #ids) do
    for i, count in ipairs(call('HMGET', partition.body_uses, unpack(ids, first, last))) do uses[first + i - 1] = count end
  end
  for i, id in ipairs(ids) do
    local left = (uses[i] or 0) - released[id]
    if left > 0 then
      used[#used + 1] = id
      used[#used + 1] = string.format('%d', left)
    else
      unused[#unused + 1] = id
    end
  end
  call_with_all('HSET', partition.body_uses, used)
  call_with_all('HDEL', partition.body_uses, unused)
  call_with_all('HDEL', partition.bodies, unused)
end

-- Deletes the oldest events of a list, which may share their bodies with other lanes.
local function delete_oldest(endpoint, list, count)
  if endpoint.shares_bodies == 1 then
    local elements = call('LRANGE', list, 0, ELEMENTS_PER_EVENT * count - 1)
    for i = 1, #elements, ELEMENTS_PER_EVENT do
      release_body(endpoint.workspace.partition, string.match(elements[i], METADATA_BODY_ID))
    end
  end
  call('LTRIM', list, ELEMENTS_PER_EVENT * count, -1)
end
