-- Makes held lanes ready that may be attempted again.
--@include health/health

-- Whether a lane waits for a retry, a pause or a token. After a step back of the clock, a ready lane is due later too.
local function is_waiting(lane)
  return (lane.state == WAITING or lane.state == WAITING_WITH_TOKEN) and lane.due_ms > now
end

-- Makes an endpoint's held lanes ready. If it has just been enabled, lanes that wait become ready too, and start a new
-- retry cycle. Only lanes of the oldest generation are released, and of these only the prober while the endpoint is
-- failing. If the endpoint still may not send, the next claim holds the lane again.
local function release_lanes(endpoint, is_newly_enabled)
  load_all_lanes(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    local is_released = lane.state == HELD and not Health.waits_for_prober(lane) or is_newly_enabled and is_waiting(lane)
    if Generations.is_oldest(lane) and is_released then make_ready(lane) end
  end
end

-- Ends a pause that the receiver has asked for, because its owner has acted. The prober makes its attempt now. Lanes that
-- were told to wait at the same time follow when it has delivered.
local function end_pause(endpoint)
  if endpoint.is_enabled == 0 or endpoint.is_restricted == 0 then return end
  local health = Health.of(endpoint)
  if health.is_probing == 0 or health.not_before_ms <= now then return end
  health.not_before_ms = 0
  Health.save(endpoint)
  load_all_lanes(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    local waits = lane.state == WAITING and lane.due_ms > now
    if waits or lane.state == HELD then
      if lane.is_tried ~= 0 then lane.is_tried, lane.changed = RETRIED_EARLY, true end
      if waits then set_state(lane, READY, now) end
    end
  end
end

-- Writes everything that has changed. If the oldest generation of an endpoint has ended, the next one may send.
local function save_and_release()
  for i = 1, #endpoints do
    if endpoints[i].has_new_oldest then release_lanes(endpoints[i]) end
    Health.choose_prober(endpoints[i])
  end
  save()
end
