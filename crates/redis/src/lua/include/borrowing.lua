-- Backlogs beyond the plain limits. The rules are those of `memory_pressure::borrowing`.
--
-- A borrower has the field `borrows` in its hash, which appends read. It is also in its partition's set `borrowers`, where
-- deliverers find it.
--@include backlog
--@constants BORROW_FACTOR

-- Returns the lanes and the record of the dropped list that count towards the limits. A queue or dropped list with a key of the
-- wrong type can neither grow nor shrink. It is left out, so that the limits still bound the rest.
local function limited_parts(endpoint)
  if not endpoint.limited_lanes then
    endpoint.limited_lanes = {}
    for _, lane in ipairs(endpoint.lanes) do
      if is_list(lane.queue) then table.insert(endpoint.limited_lanes, lane) end
    end
  end
  return endpoint.limited_lanes, is_dropped_readable(endpoint) and dropped_list(endpoint) or {events = 0, bytes = 0}
end

local function stored_bytes(endpoint)
  local limited_lanes, list = limited_parts(endpoint)
  return select(2, sum_backlog(limited_lanes)) + list.bytes
end

local function exceeds_plain_limits(endpoint)
  return sum_backlog(limited_parts(endpoint)) > policy.backlog_events or stored_bytes(endpoint) > policy.backlog_bytes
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
