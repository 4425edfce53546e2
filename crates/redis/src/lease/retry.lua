-- Lanes whose head has failed in its current retry cycle, and is being retried.
--@include lanes/queue

-- Returns the number of the next attempt, or nil if the head has not failed.
local function retry_number(lane)
  if lane.attempt == NO_ATTEMPT then return nil end
  local number = read_attempt(lane.attempt).number
  local has_failed = number > 1 or lane.is_tried == REPEATED
  return has_failed and lane.enable_epoch == lane.endpoint.enable_epoch and number or nil
end

-- Returns nil if the head has not failed.
local function retry_of(lane)
  local number = retry_number(lane)
  local head = number and waiting_metadata(lane, 0)
  if not head then return nil end
  local is_due_later = not is_leased(lane) and lane.state ~= HELD and lane.due_ms > 0
  return retry_reply{
    lane = lane_name(lane), event = read_metadata(head).id, attempt = number, due_ms = is_due_later and lane.due_ms,
    events = lane.waiting_events,
  }
end
