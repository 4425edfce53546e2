-- The record of an endpoint's last replay, in the fields `replay` and `replay_version` of its hash.
--@include scripts/frame

-- `replay` is a `ReplayUpdate`.
local function is_next_replay(endpoint, replay)
  return tonumber(call('HGET', endpoint.key, 'replay_version') or 0) + 1 == replay.version
end

local function save_replay(endpoint, replay)
  call('HSET', endpoint.key, 'replay', replay.record, 'replay_version', decimal(replay.version))
  call(replay.is_running and 'SADD' or 'SREM', endpoint.workspace.partition.replaying, endpoint_path(endpoint))
end
