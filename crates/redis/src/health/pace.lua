-- How deliveries and failures change a gentle start or a found pace. The rules are those of `settings::pace` and
-- `settings::found_pace`, which explain them.
--@include health/health
--@records throttling
--@constants FULL_PACE STEADY_MS STEADY_MS_MAX PAUSE_MS THROTTLING_WINDOW_MS AFTER_PAUSE_MS
local Pace = {}

function Pace.throttling_of(endpoint) return read_throttling(call('HGET', endpoint.key, 'throttling')) end

-- Whether the last 429 is at most this old. One at a later time is from before a step of the clock.
function Pace.is_within(throttling, window_ms)
  return throttling.at_ms > 0 and throttling.at_ms <= now and now <= throttling.at_ms + window_ms
end

-- Whether the endpoint has been sending for no more than a minute since the last 429.
function Pace.is_recent(throttling) return Pace.is_within(throttling, throttling.pause_ms + THROTTLING_WINDOW_MS) end

-- Counts a delivery. Soon after a 429, a found pace stays at its last step.
function Pace.speed_up(endpoint)
  local health = endpoint.health
  if health.start_pace == 0 or now < health.steady_until_ms then return end
  local pace, delivered = health.start_pace, health.start_delivered + 1
  if delivered >= pace then pace, delivered = health.start_pace * 2, 0 end
  if pace < FULL_PACE and math.floor(1000000 / pace) > health.interval_us then
    health.start_pace, health.start_delivered = pace, delivered
  elseif not (Health.has_found_pace(health) and Pace.is_recent(Pace.throttling_of(endpoint))) then
    Health.end_start(health)
  end
end

-- Interrupts the sending, and halves a ramp that has had so many halvings. Returns their new number. A failure at the lowest
-- pace is no sign of overload.
function Pace.slow_down(endpoint, halvings)
  local health = endpoint.health
  local previous_us = Health.token_interval_us(health)
  if health.start_pace > 1 then
    health.start_pace, health.start_delivered = math.floor(health.start_pace / 2), 0
    health.steady_until_ms = now + math.min(STEADY_MS * 2 ^ math.min(halvings, 16), STEADY_MS_MAX)
    halvings = halvings + 1
  end
  Health.renew_tokens(endpoint, previous_us)
  health.taken_until_us = math.max(health.taken_until_us, (now + PAUSE_MS) * 1000)
  return halvings
end

-- Records a failure that counts, which only concerns a gentle start.
function Pace.record_failure(endpoint)
  if endpoint.is_restricted == 0 then return end
  local health = Health.of(endpoint)
  if health.start_pace == 0 or Health.has_found_pace(health) then return end
  health.start_failures = Pace.slow_down(endpoint, health.start_failures)
  Health.save(endpoint)
end

-- Begins or halves a found pace that has had so many halvings. Returns their new number.
function Pace.lower_found(endpoint, halvings)
  local health = endpoint.health
  if health.start_pace == 0 then
    local previous_us = Health.token_interval_us(health)
    health.start_pace = 1
    Health.renew_tokens(endpoint, previous_us)
    health.taken_until_us = math.max(health.taken_until_us, now * 1000)
  else
    halvings = Pace.slow_down(endpoint, halvings)
  end
  Health.set_found_pace(health)
  Health.save(endpoint)
  return halvings
end

-- Records a 429 that counts, and pauses the endpoint for this long.
function Pace.record_429(endpoint, pause_ms)
  local health, throttling = Health.of(endpoint), Pace.throttling_of(endpoint)
  if Health.has_found_pace(health) then
    local is_isolated = now < health.steady_until_ms and not Pace.is_recent(throttling)
    if not is_isolated then throttling.halvings = Pace.lower_found(endpoint, throttling.halvings) end
  elseif Pace.is_within(throttling, math.max(THROTTLING_WINDOW_MS, throttling.pause_ms + AFTER_PAUSE_MS)) then
    throttling.halvings = Pace.lower_found(endpoint, health.start_failures)
  else
    Pace.record_failure(endpoint)
  end
  throttling.at_ms, throttling.pause_ms = now, pause_ms
  call('HSET', endpoint.key, 'throttling', pack_throttling(throttling))
end
