-- Records the classes of outcomes after which the head leaves its lane in good order. See `outcomes`.
--@include logs/statistics lanes/release lanes/delivered lease/followers health/pace
local Successes = {}

-- The head is delivered or skipped, and so are its followers. These events stay in the list as kept payloads.
function Successes.finish_events(lane, events, body_bytes)
  count_waiting(lane.endpoint, -events)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - events, math.max(0, lane.waiting_bytes - body_bytes)
  lane.kept_events, lane.attempt, lane.is_tried = lane.kept_events + events, NO_ATTEMPT, 0
  if lane.kept_events > KEPT_MAX then
    delete_oldest(lane.endpoint, lane.queue, lane.kept_events - policy.log_payloads)
    lane.kept_events = policy.log_payloads
  end
end

-- The prober or the witness has delivered its event. The other lanes continue one after another.
function Successes.end_probing(delivered)
  local endpoint = delivered.endpoint
  -- A postponed witness still counts as waiting while its delivery is recorded.
  if endpoint.health.witness == delivered.id then endpoint.health.witness = '' end
  Health.dismiss_witness(endpoint)
  endpoint.health.is_probing, endpoint.health.prober, endpoint.health.not_before_ms = 0, '', 0
  for position, lane in ipairs(Health.lanes_in_order_of_waiting(endpoint)) do
    local due_ms = now + math.floor((position - 1) * 1000 / LANES_PER_SECOND)
    end_lease(lane)
    set_state(lane, due_ms > now and WAITING or READY, due_ms)
  end
end

-- Moves the head and its followers to the kept payloads, and counts those that were sent.
function Successes.finish_delivered(lane, request)
  local batch = request.batch
  set_pool(lane, HEALTHY)
  if batch then
    if lane.state ~= LEASED then forget_erased_followers(lane, batch) end
    lane.delivered_below = batch.last_seq + 1
    Successes.finish_events(lane, 1 + batch.followers, request.body_bytes + batch.follower_bytes)
  else
    lane.delivered_below = read_attempt(request.attempt).seq + 1
    Successes.finish_events(lane, 1, request.body_bytes)
  end
  count_attempt(lane, request.duration_bucket, false, false, batch and batch.events)
end

function Successes.record_delivery(lane, request)
  local endpoint = lane.endpoint
  Successes.finish_delivered(lane, request)
  if endpoint.is_restricted == 1 then
    local health = Health.of(endpoint)
    health.awaits_delivery = 0
    if health.is_probing == 1 and not Health.waits_for_prober(lane) then Successes.end_probing(lane) end
    local interval_us = Health.token_interval_us(health)
    Pace.speed_up(endpoint)
    Health.renew_tokens(endpoint, interval_us)
    Health.end_start_if_empty(endpoint)
    Health.save(endpoint)
  end
  return {}
end

-- The lane stays in its pool, and its token is returned.
function Successes.record_skip(lane, request)
  local endpoint = lane.endpoint
  lane.delivered_below = delivered_below(lane)
  Successes.finish_events(lane, 1, request.body_bytes)
  if endpoint.is_restricted == 1 then
    local health = Health.of(endpoint)
    health.taken_until_us = math.max(0, health.taken_until_us - Health.token_interval_us(health))
    Health.end_start_if_empty(endpoint)
    Health.save(endpoint)
  end
  return {}
end
