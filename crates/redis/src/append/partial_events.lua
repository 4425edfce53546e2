-- Events that are appended in parts, and whose final part is missing.
--
-- The workspace's hash has the field `partial:<digest of the id>` for each: `<endpoint> <shared body>`. The endpoint is the
-- one at which the last part ends. The field `partial_events` counts them, so other appends need not look for theirs.
--@include lanes/shared_bodies

-- Returns the endpoint and the id of the shared body. Both are empty if no part of the event is stored.
local function read_partial_event(workspace, digest)
  local stored = workspace.has_partial_events and call('HGET', workspace.key, 'partial:' .. digest)
  if not stored then return '', NO_SHARED_BODY end
  return string.match(stored, '^(%S+) (%S*)$')
end

-- Records where a part ends. `endpoint` is empty for the final part.
local function save_partial_event(workspace, digest, endpoint, body_id)
  if endpoint == '' then
    call('HDEL', workspace.key, 'partial:' .. digest)
    if call('HINCRBY', workspace.key, 'partial_events', -1) <= 0 then call('HDEL', workspace.key, 'partial_events') end
  elseif call('HSET', workspace.key, 'partial:' .. digest, endpoint .. ' ' .. body_id) == 1 then
    call('HINCRBY', workspace.key, 'partial_events', 1)
    workspace.has_partial_events = true
  end
end

local function delete_partial_events(workspace)
  for _, field in ipairs(call('HKEYS', workspace.key)) do
    if string.find(field, '^partial') then call('HDEL', workspace.key, field) end
  end
end
