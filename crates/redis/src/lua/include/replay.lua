-- The record of an endpoint's last replay, in the fields `replay` and `replay_version` of its hash.
--@include frame

local function is_next_replay(endpoint, version)
  return tonumber(call('HGET', endpoint.key, 'replay_version') or 0) + 1 == tonumber(version)
end

-- `is_running` is `1` or `0`.
local function save_replay(endpoint, version, record, is_running)
  call('HSET', endpoint.key, 'replay', record, 'replay_version', version)
  call(is_running == '1' and 'SADD' or 'SREM', endpoint.workspace.partition.replaying, endpoint_path(endpoint))
end
