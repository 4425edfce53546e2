-- The record of an endpoint's last replay, in the fields `replay` and `replay_version` of its hash.
--@include scripts/frame
--@records swallowed

-- `replay` is a `ReplayUpdate`.
local function is_next_replay(endpoint, replay)
  return tonumber(call('HGET', endpoint.key, 'replay_version') or 0) + 1 == replay.version
end

-- The rule is that of `Swallowed::after_resend`.
local function shorten_swallowed(endpoint, replay)
  local stored = call('HGET', endpoint.key, 'swallowed')
  local swallowed = stored and read_swallowed(stored)
  if not swallowed or swallowed.since_ms < replay.resent_since_ms or swallowed.since_ms >= replay.resent_until_ms then return end
  swallowed.since_ms = replay.resent_until_ms
  if swallowed.since_ms < swallowed.until_ms then
    call('HSET', endpoint.key, 'swallowed', pack_swallowed(swallowed))
  else
    call('HDEL', endpoint.key, 'swallowed')
  end
end

local function save_replay(endpoint, replay)
  shorten_swallowed(endpoint, replay)
  call('HSET', endpoint.key, 'replay', replay.record, 'replay_version', decimal(replay.version))
  call(replay.is_running and 'SADD' or 'SREM', endpoint.workspace.partition.replaying, endpoint_path(endpoint))
end
