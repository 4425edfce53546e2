-- Backlogs beyond the plain limits. The rules are those of `memory_pressure::borrowing`.
--
-- A loan is recorded in two keys, so that it outlasts damage to either:
-- - The endpoint's hash has the field `borrows`. A trim or a visit of maintenance lists such an endpoint.
-- - The partition's hash `borrowers` lists it for deliverers. The value is the record `borrower`, by which its memory is taken
--   back if its own hash is unreadable. A measurement sets the field again, or ends the loan in both keys.
--@include backlog
--@records borrower measured_lane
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
  return bytes + dropped_list(endpoint).bytes
end

local function exceeds_plain_limits(endpoint, limited)
  return sum_backlog(limited) > policy.backlog_events or stored_bytes(endpoint, limited) > policy.backlog_bytes
end

local function has_loan(endpoint) return call('HEXISTS', endpoint.key, 'borrows') == 1 end

-- If `borrowers` has the wrong type, deliverers report that, and rebuild it.
local function is_listed(endpoint)
  return redis.pcall('HEXISTS', endpoint.workspace.partition.borrowers, endpoint_path(endpoint)) == 1
end

-- Returns the endpoint's limits on events and bytes. `lends` is whether the caller lets endpoints become borrowers.
local function limits_of(endpoint, lends)
  local factor = (lends or has_loan(endpoint) or is_listed(endpoint)) and BORROW_FACTOR or 1
  return factor * policy.backlog_events, factor * policy.backlog_bytes
end

local function borrower_record(endpoint, generations)
  local texts, list = {}, dropped_list(endpoint)
  for i, lane in ipairs(endpoint.lanes) do
    texts[i] = make_measured_lane(lane.id, lane.kept_events, lane.waiting_events, lane.waiting_bytes)
  end
  local is_unreadable = endpoint.is_unreadable and 1 or 0
  return make_borrower(is_unreadable, endpoint.last_seq, generations, list.events, list.bytes, table.concat(texts, ','))
end

-- Only a measurement replaces the record, because only that notices a hash from a backup.
local function list_if_borrower(endpoint)
  if not has_loan(endpoint) or is_listed(endpoint) then return end
  local record = borrower_record(endpoint, stored_generations(endpoint))
  redis.pcall('HSET', endpoint.workspace.partition.borrowers, endpoint_path(endpoint), record)
end

local function borrow_if_needed(endpoint, limited, lends)
  if lends and exceeds_plain_limits(endpoint, limited) then call('HSETNX', endpoint.key, 'borrows', '1') end
  list_if_borrower(endpoint)
end
