-- Lanes whose head has failed in its current retry cycle, and is being retried.
--@include queue

-- Returns the number of the next attempt, or nil if the head has not failed.
local function retry_number(lane)
  if lane.attempt == NO_ATTEMPT then return nil end
  local number = read_attempt(lane.attempt).number
  local has_failed = number > 1 or lane.is_tried == REPEATED
  return has_failed and lane.enable_epoch == lane.endpoint.enable_epoch and number or nil
end

-- Returns {name, next attempt, when it is due or 0, waiting events, id of the head}, or {} if the head has not failed.
-- The time is 0 while the attempt is in progress or the lane is held.
local function retry_of(lane)
  local number = retry_number(lane)
  local head = number and waiting_metadata(lane, 0)
  if not head then return {} end
  local due_ms = (is_leased(lane) or lane.state == HELD) and 0 or lane.due_ms
  return {lane_name(lane), number, due_ms, lane.waiting_events, read_metadata(head).id}
end
