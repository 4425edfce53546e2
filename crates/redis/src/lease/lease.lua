-- Leases.
--@include lanes/queue
--@records lease
local lease_end_ms = now + policy.lease_ms

-- Leases a lane for its head, the event `seq`. `continues` is set if the same token had the lane before. Its lease is then
-- renewed only after `lease_renewal_ms`, because moving a lane in the set of due lanes is expensive.
local function lease_head(lane, token, seq, continues)
  local endpoint, retry_cycle, number = lane.endpoint, 1, 1
  if lane.attempt ~= NO_ATTEMPT then
    local previous = read_attempt(lane.attempt)
    if previous.seq ~= seq then
      lane.is_tried = 0
    elseif lane.enable_epoch == endpoint.enable_epoch then
      retry_cycle, number = previous.retry_cycle, previous.number
    else
      retry_cycle = previous.retry_cycle + 1
      if lane.is_tried == REPEATED then lane.is_tried = 1 end
    end
  end
  local attempt = make_attempt(token, seq, retry_cycle, number)
  if attempt ~= lane.attempt then lane.followers = 0 end
  lane.attempt, lane.enable_epoch = attempt, endpoint.enable_epoch
  lane.failures_at_lease, lane.changed = endpoint.counted_failures, true
  if not continues or lane.due_ms < lease_end_ms - policy.lease_renewal_ms then
    -- A repeated request can arrive during an attempt for which the lease was made longer.
    set_state(lane, LEASED, lane.due_ms > lease_end_ms and is_leased(lane) and lane.due_ms or lease_end_ms)
  end
end

-- Returns the record `lease` of a leased lane.
local function lease_of(lane)
  return make_lease(lane.attempt, lane.enable_epoch, lane.pool, lane.endpoint.config_version, lane.kept_events,
    lane.waiting_events)
end
