-- The set `troubled` lists the endpoints that may need a person, so that staff need not read all. The rule is that of
-- `Endpoint::is_troubled`.
--
-- A commit with a failure adds its endpoint, and each visit of maintenance corrects the entry. Whatever else changes the answer
-- requests a visit, or only makes an entry stay too long.
--@include lanes/backlog logs/attempts_log
--@records loss swallowed numbered_row
--@constants SHOWN_FOR_MS
local Troubled = {}

-- A damaged set must not fail a commit. The staff's list reports it.
function Troubled.set(endpoint, is_troubled)
  if policy.has_reports == 0 then return end
  redis.pcall(is_troubled and 'SADD' or 'SREM', endpoint.workspace.partition.troubled, endpoint_path(endpoint))
end

function Troubled.is_troubled(endpoint, events)
  local list = DroppedList.of(endpoint)
  if list.events > list.discarded then return true end
  if endpoint.is_restricted == 1 and Health.of(endpoint).is_probing == 1 then return true end
  local fields = call('HMGET', endpoint.key, 'throttling', 'loss', 'swallowed', 'last_attempt')
  local throttling, loss, swallowed, last = unpack(fields, 1, 4)
  if throttling and events > 0 then return true end
  if loss and now < read_loss(loss).last_ms + SHOWN_FOR_MS then return true end
  swallowed = swallowed and read_swallowed(swallowed)
  if swallowed and swallowed.resent_ms == 0 and now < swallowed.last_ms + SHOWN_FOR_MS then return true end
  last = newest_attempt(endpoint) or last
  return last and is_failure(read_numbered_row(last).row)
end
