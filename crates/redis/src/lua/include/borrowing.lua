-- Backlogs beyond the plain limits. The rules are those of `memory_pressure::borrowing`.
--
-- A borrower has the field `borrows` in its hash, which appends read. It is also in its partition's set `borrowers`, where
-- deliverers find it.
--@include backlog
--@constants BORROW_FACTOR

local function stored_bytes(endpoint)
  local _, bytes = sum_backlog(endpoint.lanes)
  return bytes + dropped_list(endpoint).bytes
end

local function exceeds_plain_limits(endpoint)
  return sum_backlog(endpoint.lanes) > policy.backlog_events or stored_bytes(endpoint) > policy.backlog_bytes
end

-- Returns the endpoint's limits on events and bytes. `lends` is whether the caller lets endpoints become borrowers.
local function limits_of(endpoint, lends)
  local factor = (lends or call('HEXISTS', endpoint.key, 'borrows') == 1) and BORROW_FACTOR or 1
  return factor * policy.backlog_events, factor * policy.backlog_bytes
end

local function borrow_if_needed(endpoint, lends)
  if not lends or not exceeds_plain_limits(endpoint) then return end
  call('SADD', endpoint.workspace.partition.borrowers, endpoint_path(endpoint))
  call('HSET', endpoint.key, 'borrows', '1')
end
