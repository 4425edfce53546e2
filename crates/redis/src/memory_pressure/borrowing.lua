-- Backlogs beyond the plain limits. The rules are those of `memory_pressure::borrowing`.
--
-- A borrower's hash has the field `borrows`, and the partition's hash `borrowers` has a field for it. A measurement
-- ends the loan in both keys.
--@include lanes/backlog
--@constants BORROW_FACTOR

-- Returns the lanes whose events count towards the limits. If a queue was deleted or has the wrong type, its lane still counts
-- the events that it had. The other lanes must not lose events for them, and the limits must still bound those lanes.
local function limited_lanes(endpoint)
  local limited = {}
  for _, lane in ipairs(endpoint.lanes) do
    if lane.waiting_events > 0 and (size_of('LLEN', lane.queue) or 0) > 0 then limited[#limited + 1] = lane end
  end
  return limited
end

-- Returns the bytes of these lanes and of the dropped list.
local function stored_bytes(endpoint, limited)
  local _, bytes = sum_backlog(limited)
  return bytes + DroppedList.of(endpoint).bytes
end

local function exceeds_plain_limits(endpoint, limited)
  return sum_backlog(limited) > policy.backlog_events or stored_bytes(endpoint, limited) > policy.backlog_bytes
end

local function has_loan(endpoint) return call('HEXISTS', endpoint.key, 'borrows') == 1 end

-- Returns the endpoint's limits on events and bytes. `lends` is whether the caller lets endpoints become borrowers.
local function limits_of(endpoint, lends)
  local factor = (lends or has_loan(endpoint)) and BORROW_FACTOR or 1
  return factor * policy.backlog_events, factor * policy.backlog_bytes
end

local function borrow_if_needed(endpoint, limited, lends)
  if lends and exceeds_plain_limits(endpoint, limited) then call('HSETNX', endpoint.key, 'borrows', '1') end
  if not has_loan(endpoint) then return end
  -- If the list is damaged, deliverers report that, and the limits still apply.
  redis.pcall('HSETNX', endpoint.workspace.partition.borrowers, endpoint_path(endpoint), '')
end
