-- Repairs the times of an endpoint after the clock has stepped. The rules are those of `leases::clock_steps`.
--@include health/endpoint_state dropped/dropped_list
--@records commit_result
--@constants CLOCK_TOLERANCE_MS STEADY_MS_MAX
local ClockSteps = {}

-- A stored time of something that has happened cannot be later than this.
local latest_past_ms = now + CLOCK_TOLERANCE_MS

-- Shortens the waits in the health of a restricted endpoint. Returns whether it did, and whether its tokens are void.
function ClockSteps.shorten_health_waits(endpoint, limit_ms, retry_ms, token_limit_ms)
  local health = Health.of(endpoint)
  local is_paused_too_long = health.not_before_ms > limit_ms
  local is_steady_too_long = health.steady_until_ms > latest_past_ms + STEADY_MS_MAX
  local are_tokens_void = Health.token_interval_us(health) > 0 and health.taken_until_us > token_limit_ms * 1000
  if is_paused_too_long then health.not_before_ms = now + retry_ms end
  if is_steady_too_long then health.steady_until_ms = now + STEADY_MS_MAX end
  if are_tokens_void then
    -- No burst is left, because the last request may just have been sent.
    local burst = health.start_pace > 0 and 1 or math.max(health.burst, 1)
    health.taken_until_us = now * 1000 + burst * Health.token_interval_us(health)
  end
  local is_shortened = is_paused_too_long or is_steady_too_long or are_tokens_void
  if is_shortened then Health.save(endpoint) end
  return is_shortened, are_tokens_void
end

-- The latest time for which a token can have been taken: after a burst, each lane with events reserves one.
function ClockSteps.token_limit_ms_of(endpoint)
  if endpoint.is_restricted == 0 then return latest_past_ms end
  local health = Health.of(endpoint)
  local tokens = math.max(health.burst, 1)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state ~= IDLE then tokens = tokens + 1 end
  end
  return latest_past_ms + math.floor(tokens * Health.token_interval_us(health) / 1000)
end

-- Shortens the waits of an endpoint that are beyond their limits. `limits` has the fields of `WaitLimits`, and the longest
-- `lease_ms`. Returns whether there were any.
function ClockSteps.shorten_waits(endpoint, limits)
  local limit_ms = now + (endpoint.is_enabled == 1 and limits.enabled_ms or limits.disabled_ms)
  local token_limit_ms = ClockSteps.token_limit_ms_of(endpoint)
  local is_shortened, are_tokens_void = false, false
  if endpoint.is_restricted == 1 then
    is_shortened, are_tokens_void = ClockSteps.shorten_health_waits(endpoint, limit_ms, limits.retry_ms, token_limit_ms)
  end
  for _, lane in ipairs(endpoint.lanes) do
    if lane.is_tried ~= 0 and read_commit_result(lane.last_commit, #lane.attempt + 1).retry_at_ms > limit_ms then
      lane.is_tried, lane.changed = RETRIED_EARLY, true
    end
    local due_ms = lane.due_ms
    if lane.state == READY and due_ms > now then
      make_ready(lane)
      is_shortened = is_shortened or due_ms > latest_past_ms
    elseif lane.state == WAITING_WITH_TOKEN and (are_tokens_void or due_ms > token_limit_ms) then
      make_ready(lane)
      is_shortened = true
    elseif is_leased(lane) and token_of(lane.attempt) ~= NO_TOKEN and due_ms > limit_ms then
      set_state(lane, lane.state, now + limits.lease_ms)
      is_shortened = true
    elseif (lane.state == WAITING or is_leased(lane)) and due_ms > limit_ms then
      set_state(lane, WAITING, now + limits.retry_ms)
      is_shortened = true
    end
  end
  return is_shortened
end

-- Failures at a later time would stay in the window of the error quota for too long. Warnings at a later time would
-- suppress the next ones. That of a full backlog keeps its time: at `now`, it would seem to wait still, and hide a loss.
function ClockSteps.forget_later_times(endpoint)
  local owner = EndpointState.quota_owner(endpoint)
  if not owner.has_no_later_times then
    owner.has_no_later_times = true
    call('ZREMRANGEBYSCORE', owner.failures, '(' .. decimal(latest_past_ms), '+inf')
    local warned_ms = tonumber(call('HGET', owner.key, 'warned_ms')) or 0
    if warned_ms > latest_past_ms then call('HSET', owner.key, 'warned_ms', now_text) end
  end
  local list = DroppedList.of(endpoint)
  for field, value in pairs(list) do
    if string.sub(field, -3) == '_ms' and field ~= 'full_warned_ms' and value > latest_past_ms then
      list[field] = now
      DroppedList.save(endpoint)
    end
  end
end
