-- Bodies that several lanes share. The hash `bodies` has each once, and `body_uses` counts its events.
--@include scripts/policy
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
