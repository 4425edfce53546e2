-- The record of an endpoint's last replay, in the fields `replay` and `replay_version` of its hash.
--
-- Only the script that queues copies knows their numbers. It puts them into the field `replay_numbers`, and readers add them to
-- the record.
--@include scripts/frame
--@records swallowed

-- `replay` is a `ReplayUpdate`.
local function is_next_replay(endpoint, replay)
  return tonumber(call('HGET', endpoint.key, 'replay_version') or 0) + 1 == replay.version
end

-- The rule is that of `Swallowed::record_resend`.
local function record_resend_of_swallowed(endpoint, replay)
  local stored = call('HGET', endpoint.key, 'swallowed')
  local swallowed = stored and read_swallowed(stored)
  if swallowed and replay.resent_since_ms <= swallowed.since_ms and swallowed.until_ms <= replay.resent_until_ms then
    swallowed.resent_ms = now
    call('HSET', endpoint.key, 'swallowed', pack_swallowed(swallowed))
  end
end

local function save_replay(endpoint, replay)
  record_resend_of_swallowed(endpoint, replay)
  call('HSET', endpoint.key, 'replay', replay.record, 'replay_version', decimal(replay.version))
  call(replay.is_active and 'SADD' or 'SREM', endpoint.workspace.partition.replaying, endpoint_path(endpoint))
end

-- `numbers` has one for each copy of the step, or 0 if its event was not found.
local function save_numbers(endpoint, numbers)
  local texts = {}
  for i, seq in ipairs(numbers) do texts[i] = decimal(seq) end
  call('HSET', endpoint.key, 'replay_numbers', table.concat(texts, ' '))
end
