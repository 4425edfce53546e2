-- The external ids of endpoints. The hash of an endpoint has its own, and that of its workspace a field for each.
--@include scripts/frame
--@constants EXTERNAL_ID_PREFIX

local function is_external_id_taken(endpoint, id)
  local holder = id ~= '' and call('HGET', endpoint.workspace.key, EXTERNAL_ID_PREFIX .. id)
  return holder and holder ~= endpoint_id(endpoint)
end

-- An empty id removes the current one.
local function set_external_id(endpoint, id)
  local previous = call('HGET', endpoint.key, 'external_id')
  if previous then
    call('HDEL', endpoint.workspace.key, EXTERNAL_ID_PREFIX .. previous)
    call('HDEL', endpoint.key, 'external_id')
  end
  if id ~= '' then
    call('HSET', endpoint.workspace.key, EXTERNAL_ID_PREFIX .. id, endpoint_id(endpoint))
    call('HSET', endpoint.key, 'external_id', id)
  end
end
