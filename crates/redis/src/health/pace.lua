-- How deliveries and failures change a gentle start or a found pace. The rules are those of `settings::pace` and
-- `settings::found_pace`, which explain them.
--@include health/health
--@records throttling
--@constants FULL_PACE STEADY_MS STEADY_MS_MAX PAUSE_MS THROTTLING_WINDOW_MS AFTER_PAUSE_MS FIRST_PER_MINUTE
--@constants PACE_STEP_MS_MAX SMALLEST_STEP_DIVISOR
local Pace = {}

function Pace.throttling_of(endpoint) return read_throttling(call('HGET', endpoint.key, 'throttling')) end

-- Whether the last 429 is at most this old. One at a later time is from before a step of the clock.
function Pace.is_within(throttling, window_ms)
  return throttling.at_ms > 0 and throttling.at_ms <= now and now <= throttling.at_ms + window_ms
end

-- Whether the endpoint has been sending for no more than a minute since the last 429.
function Pace.is_recent(throttling) return Pace.is_within(throttling, throttling.pause_ms + THROTTLING_WINDOW_MS) end

-- Whether a further 429 of a refusal is still provoked.
function Pace.is_still_provoked(endpoint)
  local provoked_ms = Pace.throttling_of(endpoint).provoked_ms
  return provoked_ms > 0 and provoked_ms <= now and now < provoked_ms + policy.provoked_for_ms
end

-- For how long a ramp keeps its pace that was halved so many times before.
function Pace.steady_ms(earlier_halvings, max_ms) return math.min(STEADY_MS * 2 ^ math.min(earlier_halvings, 16), max_ms) end

function Pace.step_ms(throttling) return Pace.steady_ms(math.max(throttling.halvings - 1, 0), PACE_STEP_MS_MAX) end

-- Goes half of the way to the refused pace.
function Pace.step_towards_refused(endpoint)
  local health = endpoint.health
  local per_minute, refused = Health.per_minute(health), health.refused_per_minute
  local step = math.max(math.floor((refused - per_minute) / 2), math.ceil(refused / SMALLEST_STEP_DIVISOR))
  Health.set_per_minute(health, math.min(per_minute + step, refused))
  health.steady_until_ms = now + Pace.step_ms(Pace.throttling_of(endpoint))
end

-- Counts a delivery. Soon after a 429, a found pace stays at its last step.
function Pace.speed_up(endpoint)
  local health = endpoint.health
  if health.start_pace == 0 or now < health.steady_until_ms then return end
  local per_minute, delivered = Health.per_minute(health), health.start_delivered + 1
  if Health.has_found_pace(health) and per_minute < health.refused_per_minute then return Pace.step_towards_refused(endpoint) end
  if delivered >= health.start_pace then per_minute, delivered = per_minute * 2, 0 end
  if math.ceil(per_minute / 60) < FULL_PACE and math.floor(60000000 / per_minute) > health.interval_us then
    Health.set_per_minute(health, per_minute)
    health.start_delivered = delivered
  elseif not (Health.has_found_pace(health) and Pace.is_recent(Pace.throttling_of(endpoint))) then
    Health.end_start(health)
  end
end

-- Records a failure that counts. It interrupts and halves a gentle start. A failure at the lowest pace is no sign of overload.
function Pace.record_failure(endpoint)
  if endpoint.is_restricted == 0 then return end
  local health = Health.of(endpoint)
  if health.start_pace == 0 or Health.has_found_pace(health) then return end
  local previous_us = Health.token_interval_us(health)
  if health.start_pace > 1 then
    Health.set_per_minute(health, math.floor(Health.per_minute(health) / 2))
    health.steady_until_ms = now + Pace.steady_ms(health.start_failures, STEADY_MS_MAX)
    health.start_failures = health.start_failures + 1
  end
  Health.renew_tokens(endpoint, previous_us)
  health.taken_until_us = math.max(health.taken_until_us, (now + PAUSE_MS) * 1000)
  Health.save(endpoint)
end

-- Sets a found pace, which does not rise before this time.
function Pace.set_found(endpoint, per_minute, refused_per_minute, steady_until_ms)
  local health = endpoint.health
  local previous_us = Health.token_interval_us(health)
  Health.set_per_minute(health, per_minute)
  health.refused_per_minute, health.start_failures, health.steady_until_ms = refused_per_minute, 0, steady_until_ms
  Health.renew_tokens(endpoint, previous_us)
end

-- Applies a 429 to the pace and to the record `throttling`, before it pauses the endpoint for this long.
function Pace.record_429(endpoint, throttling, pause_ms, ends_retries)
  local health = Health.of(endpoint)
  local begins_refusal = health.is_probing == 0
  if Health.has_found_pace(health) then
    -- The prober must not wait behind the tokens of lanes that will be held.
    if begins_refusal then Health.return_tokens(endpoint) end
    if begins_refusal and Pace.is_recent(throttling) then
      throttling.halvings = throttling.halvings + 1
      local refused = Health.per_minute(health)
      local steady_ms = math.min(pause_ms, PACE_STEP_MS_MAX) + Pace.step_ms(throttling)
      Pace.set_found(endpoint, math.max(math.floor(refused / 2), 1), refused, now + steady_ms)
    end
    Health.save(endpoint)
  elseif Pace.is_within(throttling, math.max(THROTTLING_WINDOW_MS, throttling.pause_ms + AFTER_PAUSE_MS)) then
    throttling.halvings = 0
    Pace.set_found(endpoint, FIRST_PER_MINUTE, 0, now)
    health.taken_until_us = math.max(health.taken_until_us, now * 1000)
    Health.save(endpoint)
  else
    Pace.record_failure(endpoint)
  end
  throttling.at_ms, throttling.pause_ms = now, pause_ms
  if begins_refusal then throttling.has_dropped = 0 end
  if ends_retries then throttling.has_dropped = 1 end
  call('HSET', endpoint.key, 'throttling', pack_throttling(throttling))
end
