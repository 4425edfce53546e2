-- The health of an endpoint: whether only one lane may make attempts, and how fast events are sent. The rules are those of
-- `attempts::health` and `settings::pace`, which explain them.
--
-- The record `health` is in the field of that name of the endpoint's hash. `is_restricted` in the endpoint's record is 1 if
-- the health restricts its attempts or awaits a delivery. Most calls need not read it.
--@include lanes/lane_state
--@records health step
--@constants LANES_PER_SECOND PACE_IDLE_MS_MAX
local Health = {}

function Health.of(endpoint)
  endpoint.health = endpoint.health or read_health(call('HGET', endpoint.key, 'health'))
  return endpoint.health
end

-- Read and set the pace of the ramp, which is 0 without one.
function Health.per_minute(health)
  return math.ceil(health.start_per_minute / 60) == health.start_pace and health.start_per_minute or 60 * health.start_pace
end

function Health.set_per_minute(health, per_minute)
  health.start_per_minute, health.start_pace, health.start_delivered = per_minute, math.ceil(per_minute / 60), 0
end

-- The time between two tokens in microseconds, or 0 if the pace has no limit.
function Health.token_interval_us(health)
  local of_start = health.start_pace > 0 and math.floor(60000000 / Health.per_minute(health)) or 0
  return math.max(health.interval_us, of_start)
end

-- The record `health` says how the reason of the ramp is stored.
function Health.has_found_pace(health) return health.steady_until_ms > 0 and health.start_failures == 0 end

function Health.save(endpoint)
  local health = endpoint.health
  -- Trials end with their outage. A disabled endpoint has none.
  if health.is_probing == 0 or endpoint.is_enabled == 0 then health.trial_ms, health.witness = 0, '' end
  local is_restricted = health.is_probing == 1 or Health.token_interval_us(health) > 0 or health.awaits_delivery == 1
  endpoint.is_restricted = is_restricted and 1 or 0
  endpoint.changed = true
  call('HSET', endpoint.key, 'health', pack_health(health))
end

-- Returns the held lanes of the oldest generation, those that have waited longest first.
function Health.lanes_in_order_of_waiting(endpoint)
  load_all_lanes(endpoint)
  local held = {}
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == HELD and Generations.is_oldest(lane) then held[#held + 1] = lane end
  end
  local function index_of(lane) return tonumber(string.match(lane.id, '%d+$')) end
  table.sort(held, function(a, b)
    if a.due_ms ~= b.due_ms then return a.due_ms < b.due_ms end
    return index_of(a) < index_of(b)
  end)
  return held
end

-- Returns whether a held lane only waits until the prober or the witness has succeeded.
function Health.waits_for_prober(lane)
  if lane.endpoint.is_restricted == 0 then return false end
  local health = Health.of(lane.endpoint)
  return health.is_probing == 1 and health.prober ~= lane.id and health.witness ~= lane.id
end

-- The same for a lane that is about to make an attempt or wait for a retry. If there is no prober, the lane becomes it.
function Health.is_after_prober(lane)
  local endpoint = lane.endpoint
  local health = endpoint.is_restricted == 1 and Health.of(endpoint)
  if health and health.is_probing == 1 and health.prober == '' then
    health.prober = lane.id
    Health.save(endpoint)
  end
  return Health.waits_for_prober(lane)
end

-- Whether an attempt of a lane's head has failed.
function Health.has_failed_head(lane) return lane.pool == SUSPECT and lane.is_tried ~= 0 end

-- Returns the lane with this id if it belongs to the oldest generation and is not idle.
function Health.busy_lane(endpoint, id)
  if id == '' then return nil end
  for _, lane in ipairs(endpoint.lanes) do
    if lane.id == id then return lane.state ~= IDLE and Generations.is_oldest(lane) and lane or nil end
  end
  if endpoint.has_all_lanes then return nil end
  load_all_lanes(endpoint)
  return Health.busy_lane(endpoint, id)
end

-- The witness becomes a lane like the others. If it waits for its trial, it is held.
function Health.dismiss_witness(endpoint)
  local witness = Health.busy_lane(endpoint, endpoint.health.witness)
  if witness and witness.state == WAITING and witness.due_ms > now then set_state(witness, HELD) end
  endpoint.health.witness = ''
end

-- Makes the held lane ready that has waited longest, and returns its id or an empty text. A witness must not have failed.
function Health.release_longest_waiting(endpoint, is_witness)
  for _, lane in ipairs(Health.lanes_in_order_of_waiting(endpoint)) do
    if not is_witness or not Health.has_failed_head(lane) and lane.id ~= endpoint.health.prober then
      make_ready(lane)
      return lane.id
    end
  end
  return ''
end

-- Replaces a prober or a witness that has no event left by the lane that has waited longest.
function Health.choose_prober(endpoint)
  if endpoint.is_restricted == 0 then return end
  local health = Health.of(endpoint)
  if health.is_probing == 0 then return end
  local prober, witness = health.prober, health.witness
  if not Health.busy_lane(endpoint, prober) then
    Health.dismiss_witness(endpoint)
    health.prober = Health.release_longest_waiting(endpoint, false)
  end
  if health.trial_ms > 0 and not Health.busy_lane(endpoint, health.witness) then
    health.witness = Health.release_longest_waiting(endpoint, true)
  end
  if health.prober ~= prober or health.witness ~= witness then Health.save(endpoint) end
end

-- Ends a gentle start or a found pace.
function Health.end_start(health)
  Health.set_per_minute(health, 0)
  health.steady_until_ms, health.start_failures, health.refused_per_minute = 0, 0, 0
end

-- A gentle start ends when no event waits. A found pace does not.
function Health.end_start_if_empty(endpoint)
  if endpoint.health.start_pace == 0 or Health.has_found_pace(endpoint.health) then return end
  load_all_lanes(endpoint)
  if sum_backlog(endpoint.lanes) == 0 and endpoint.spilled_from == 0 then Health.end_start(endpoint.health) end
end

-- Lanes that wait for a token give it back and ask again.
function Health.return_tokens(endpoint)
  local health, first_ms = endpoint.health, nil
  load_all_lanes(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == WAITING_WITH_TOKEN then
      first_ms = math.min(first_ms or lane.due_ms, lane.due_ms)
      make_ready(lane)
    end
  end
  if first_ms then health.taken_until_us = first_ms * 1000 end
end

-- The same if the pace has changed. `previous_us` was the time between two tokens. The measured progress belongs to that pace too.
function Health.renew_tokens(endpoint, previous_us)
  if Health.token_interval_us(endpoint.health) == previous_us then return end
  call('HDEL', endpoint.key, 'readings')
  Health.return_tokens(endpoint)
end

-- Puts a lane that has to wait for a token into the right state. Returns when it is due, or nil if it need not wait.
function Health.wait_for_token(lane)
  local endpoint, health = lane.endpoint, Health.of(lane.endpoint)
  local is_idle = health.is_probing == 0 and health.taken_until_us + PACE_IDLE_MS_MAX * 1000 < now * 1000
  if is_idle and Health.has_found_pace(health) then
    Health.end_start(health)
    Health.save(endpoint)
    if health.interval_us == 0 then return nil end
  end
  local interval_us, now_us = Health.token_interval_us(health), now * 1000
  local has_token = lane.state == WAITING_WITH_TOKEN
  if health.start_pace > 0 then
    load_all_lanes(endpoint)
    local in_flight = 0
    for _, other in ipairs(endpoint.lanes) do
      if other ~= lane and is_leased(other) then in_flight = in_flight + 1 end
    end
    if in_flight >= health.start_pace then
      set_state(lane, has_token and WAITING_WITH_TOKEN or WAITING, now + math.ceil(interval_us / 1000))
      return lane.due_ms
    end
  end
  if has_token then return nil end
  local burst = health.start_pace > 0 and 1 or math.max(health.burst, 1)
  local taken_until_us = math.max(health.taken_until_us, now_us)
  health.taken_until_us = taken_until_us + interval_us
  Health.save(endpoint)
  local valid_ms = math.ceil(math.max(taken_until_us - (burst - 1) * interval_us, now_us) / 1000)
  if valid_ms <= now then return nil end
  set_state(lane, WAITING_WITH_TOKEN, valid_ms)
  return valid_ms
end

-- Decides whether a lane can be leased, and puts it into the right state if not. Without `makes_attempt`, the lane only
-- becomes ready, and a later claim decides when it has to wait. Returns the step, and when the lane is due if it waits:
-- STEP_NEXT if it can be leased, STEP_WAITING or STEP_HELD.
function Health.admit(lane, makes_attempt, is_repeat)
  local endpoint = lane.endpoint
  if endpoint.is_restricted == 0 then
    if may_send(endpoint) then return STEP_NEXT end
    set_state(lane, HELD)
    return STEP_HELD
  end
  local health = Health.of(endpoint)
  local can_recover = health.is_probing == 1 and is_entitled(endpoint.workspace)
  if not may_send(endpoint) and not can_recover then
    set_state(lane, HELD)
    return STEP_HELD
  end
  if health.is_probing == 1 then
    if Health.is_after_prober(lane) then
      if health.trial_ms == 0 or health.witness ~= '' or Health.has_failed_head(lane) then
        set_state(lane, HELD)
        return STEP_HELD
      end
      health.witness = lane.id
      Health.save(endpoint)
    end
    local not_before_ms = health.not_before_ms
    -- A time beyond its wait is from before a step of the clock.
    if health.witness == lane.id and health.trial_ms <= now + health.trial_wait_ms then
      not_before_ms = math.max(not_before_ms, health.trial_ms)
    end
    if makes_attempt and not_before_ms > now then
      set_state(lane, WAITING, not_before_ms)
      return STEP_WAITING, not_before_ms
    end
  end
  if makes_attempt and not is_repeat and Health.token_interval_us(health) > 0 then
    local due_ms = Health.wait_for_token(lane)
    if due_ms then return STEP_WAITING, due_ms end
  end
  return STEP_NEXT
end

-- Ends the automatic recovery of a disabled endpoint for this enable epoch.
function Health.end_recovery(endpoint)
  call('HSET', endpoint.key, 'recovery_ended_in', endpoint.enable_epoch)
  local health = Health.of(endpoint)
  if health.is_probing == 0 then return end
  health.is_probing, health.prober, health.not_before_ms = 0, '', 0
  Health.save(endpoint)
end
