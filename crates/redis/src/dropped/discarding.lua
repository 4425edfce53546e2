-- A discard that takes several steps. The endpoint stays disabled until the last one, and its hash has these fields:
--
-- discard_until      the number of the last event to drop
-- discard_epoch      the enable epoch; the fields are void in any other
-- discard_step_ms    the time of the last step
-- discard_enables    present unless the endpoint was disabled on request meanwhile

-- Returns the discard in progress, with `last_seq`, `step_ms` and `enables`, or nil.
local function discard_of(endpoint)
  if endpoint.is_enabled == 1 then return nil end
  local fields = redis.call('HMGET', endpoint.key, 'discard_until', 'discard_epoch', 'discard_step_ms', 'discard_enables')
  if tonumber(fields[2]) ~= endpoint.enable_epoch then return nil end
  return {last_seq = tonumber(fields[1]), step_ms = tonumber(fields[3]), enables = fields[4]}
end
