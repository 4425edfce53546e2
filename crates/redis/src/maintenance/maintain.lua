-- Maintains endpoints: limits on age and retention, held lanes that may send again, and lane generations that have ended.
-- One bounded step. It also plans the next visit of each endpoint; see maintenance/visits.lua.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices backlogs oldest oldest_enabled paced troubled journal visits
--@keys workspace key failures
--@keys endpoint key failures log log_failures log_summaries dropped dropped_bodies dropped_by_number dropped_by_time drops resent
--@keys lane queue kept
--@include dropped/oldest dropped/discarding lanes/backlog lanes/backlog_warnings lanes/release health/endpoint_counts
--@include memory_pressure/footprint maintenance/key_types maintenance/clock_steps maintenance/readings
--@include maintenance/step maintenance/retention maintenance/ended_lanes maintenance/delay_watch lanes/moves health/troubled
--@records certificate
--@constants DROP_WARNING_INTERVAL_MS
local Maintain = {}

-- A discard without a step for this long has lost its process.
local DISCARD_STALLED_MS = 5000

-- Repairs lanes that nothing else would find: held ones that may send again, for example because other plans include
-- webhooks now, idle ones with events, and ones that are missing from the set of due lanes.
function Maintain.repair_lanes(endpoint)
  if not may_send(endpoint) then return end
  for _, lane in ipairs(endpoint.lanes) do
    if Generations.is_oldest(lane) and not (lane.state == HELD and Health.waits_for_prober(lane)) then
      if lane.state == HELD or lane.state == IDLE and EventList.count(lane.queue) > lane.kept_events then
        if not is_complete(lane) then recount(lane) end
        make_ready(lane)
      elseif lane.due_ms > 0 then
        call('ZADD', due_set(lane), 'NX', lane.due_ms, lane_name(lane))
      end
    end
  end
end

-- Whether events wait because of the endpoint's rate, a gentle start or a found pace.
function Maintain.is_paced(endpoint, events)
  if endpoint.is_restricted == 0 or events == 0 or not may_send(endpoint) then return false end
  local health = Health.of(endpoint)
  local next_token_us = health.taken_until_us - (math.max(health.burst, 1) - 1) * health.interval_us
  return health.is_probing == 0 and (health.start_pace > 0 or health.interval_us > 0 and next_token_us > now * 1000)
end

-- Ranks the endpoint among those of the partition whose lanes have events.
function Maintain.rank(endpoint, events, oldest_ms, paced)
  local partition, path = endpoint.workspace.partition, endpoint_path(endpoint)
  if events > 0 then
    call('ZADD', partition.backlogs, events, path)
    call('ZADD', partition.oldest, oldest_ms, path)
  elseif call('ZREM', partition.backlogs, path) == 1 then
    call('ZREM', partition.oldest, path)
  end
  if events > 0 and may_send(endpoint) then
    call('ZADD', partition.oldest_enabled, oldest_ms, path)
    call(paced and 'SADD' or 'SREM', partition.paced, path)
  elseif call('ZREM', partition.oldest_enabled, path) == 1 then
    call('SREM', partition.paced, path)
  end
end

-- A head that was tried is left to its retries, unless the endpoint is disabled or paused.
function Maintain.may_head_expire(lane) return not is_leased(lane) and (lane.is_tried == 0 or not may_send(lane.endpoint)) end

-- Plans the visits for the waiting and the dropped events. Healthy lanes change without a request, so they are watched.
function Maintain.plan_for_events(endpoint)
  local list = DroppedList.of(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.waiting_events > 0 and not is_stuck(lane) then plan(endpoint, now) end
    local first = lane.waiting_events > 0 and clock.may_expire and Oldest.first_droppable(lane, Maintain.may_head_expire)
    if first then plan(endpoint, math.max(first.at_ms, list.restored_ms) + Spill.rules(endpoint).age_ms) end
  end
  if clock.may_expire and list.unwarned_since_ms > 0 then
    plan(endpoint, math.max(DropWarnings.expiry_warning_ms(endpoint), list.expiry_warned_ms + DROP_WARNING_INTERVAL_MS))
  end
end

-- Warns once of the expiry of the endpoint's client certificate. Returns whether it did.
function Maintain.warn_of_expiry(endpoint)
  local fields = call('HMGET', endpoint.key, 'certificate', 'warned_certificate')
  local certificate = fields[1]
  if not certificate or certificate == fields[2] then return false end
  if not clock.may_expire then return false end
  local expiry = read_certificate(certificate)
  if expiry.warn_at_ms > now then
    plan(endpoint, expiry.warn_at_ms)
    return false
  end
  call('HSET', endpoint.key, 'warned_certificate', certificate)
  local id = 'certificate-' .. endpoint_id(endpoint) .. '-' .. expiry.fingerprint
  Outbox.record_notice(id, 'endpoint.warning', endpoint, '', 'certificate', '', now_text, 'certificate')
  return true
end

-- Returns how many events were deleted from the full dropped list since the last visit.
function Maintain.take_overflowed(endpoint)
  local list = DroppedList.of(endpoint)
  local count = list.overflowed
  list.overflowed = 0
  if count > 0 then DroppedList.save(endpoint) end
  return count
end

-- Does what depends on the data that is left after expiry. Returns whether it has warned of the client certificate.
function Maintain.conclude(endpoint, events, bytes, oldest_ms)
  if clock.may_expire then DropWarnings.warn_of_expiring_drops(endpoint) end
  local list = DroppedList.of(endpoint)
  if list.gone > 0 and DroppedList.gone_events(endpoint) == 0 then
    list.gone, list.gone_seq = 0, 0
    DroppedList.save(endpoint)
  end
  EndedLanes.delete(endpoint)
  if events == 0 or not Spill.protects(endpoint) then
    warn_of_filling(endpoint, events, bytes)
  else
    DropWarnings.warn_of_age(endpoint, events, oldest_ms)
  end
  Readings.measure_progress(endpoint, events, oldest_ms)
  local watch, is_due = DelayWatch.update(endpoint, events, oldest_ms)
  endpoint.is_late = is_due
  if events > 0 and may_send(endpoint) then
    plan(endpoint, math.max(oldest_ms + LATE_AFTER_MS, watch.looked_ms + DELAY_LOOK_MS))
  end
  return Maintain.warn_of_expiry(endpoint)
end

function Maintain.visit(endpoint)
  if not exists(endpoint) then forget_visits(endpoint.workspace.partition, endpoint_path(endpoint)) end
  -- An endpoint whose lanes have changed since the caller read them is left to the next step or pass.
  if Generations.refusal_of(endpoint) then return nil end
  -- The plan that follows replaces all requests.
  endpoint.is_visit_requested = true
  -- `save_and_release` needs this record, and must not be the first to find it damaged.
  if endpoint.is_restricted == 1 then Health.of(endpoint) end
  if ClockSteps.shorten_waits(endpoint, clock) then clock.has_shortened_waits = true end
  ClockSteps.forget_later_times(endpoint)
  EndpointState.resume_recovery(endpoint)
  local list = DroppedList.of(endpoint)
  local function is_expired(event)
    if not clock.may_expire then return false end
    if math.max(event.at_ms, list.restored_ms) + Spill.rules(endpoint).age_ms > now then return false end
    -- Damage would lose the event, which can wait for the repair.
    KeyTypes.check(endpoint)
    return true
  end
  if sum_backlog(endpoint.lanes) > 0 then
    endpoint.expired_events =
      Oldest.drop(endpoint.lanes, rest, 'backlog_age', true, is_expired, Maintain.may_head_expire)
    rest = rest - endpoint.expired_events
  else
    call('UNLINK', endpoint.resent)
  end
  Maintain.repair_lanes(endpoint)
  -- This fails if the dropped list is damaged, which is how the damage is reported.
  DroppedList.sizes(endpoint)
  if clock.may_expire and list.events > 0 then Retention.delete_expired_dropped(endpoint) end
  load_retention(endpoint.workspace)
  Retention.delete_expired_rows(endpoint)
  if endpoint.workspace.deletes_payloads then
    for _, lane in ipairs(endpoint.lanes) do Retention.delete_payloads(lane) end
  end
  local in_lanes, bytes = sum_backlog(endpoint.lanes)
  local events = in_lanes + Spill.events(endpoint)
  local status = not is_entitled(endpoint.workspace) and 'paused' or endpoint.is_enabled == 0 and 'disabled'
  count_inactive_backlog(endpoint, status, events)
  Troubled.set(endpoint, Troubled.is_troubled(endpoint, events))
  local paced = Maintain.is_paced(endpoint, events)
  local oldest_ms = oldest_event_ms(endpoint)
  Maintain.rank(endpoint, events, oldest_ms, paced)
  -- A step that has reached its bound may have left expired events. They must not cause a warning, so the next step concludes.
  local is_warned = false
  if rest > 0 then is_warned = Maintain.conclude(endpoint, events, bytes, oldest_ms) end
  Maintain.plan_for_events(endpoint)
  if not clock.may_expire then plan(endpoint, clock.suspended_until_ms) end
  if rest == 0 or paced or endpoint.has_new_oldest then plan(endpoint, now) end
  local discard = discard_of(endpoint)
  if discard then plan(endpoint, now) end
  local is_move_due = rest > 0 and Moves.is_due(endpoint)
  if is_move_due then plan(endpoint, now) end
  return visited_reply{
    is_move_due = is_move_due, events = in_lanes, bytes = bytes,
    may_begin_spill = in_lanes > 1 and endpoint.spilled_from == 0 and Spill.rules(endpoint).may_spill,
    has_stalled_discard = discard and math.abs(now - discard.step_ms) >= DISCARD_STALLED_MS,
    oldest_ms = oldest_ms, may_send = may_send(endpoint), is_paced = paced, is_warned = is_warned, is_late = endpoint.is_late,
    is_inactive = is_inactive(endpoint), stored_bytes = bytes + DroppedList.of(endpoint).bytes,
    overflowed = Maintain.take_overflowed(endpoint),
    footprint = Footprint.of(endpoint), is_entitled = is_entitled(endpoint.workspace),
  }
end

-- Redis does not undo what a script has written before an error. So what was done for a damaged endpoint is saved too.
local results, intact = {}, {}
for i, endpoint in ipairs(endpoints) do
  local is_intact, state = pcall(Maintain.visit, endpoint)
  if is_intact then
    intact[#intact + 1] = endpoint
  else
    save_endpoint(endpoint)
    plan(endpoint, now)
    state = KeyTypes.first_wrong(endpoint) or type(state) == 'table' and state.err or tostring(state)
  end
  save_visit(endpoint)
  results[i] = visit_reply{dropped = endpoint.expired_events, state = state}
end
endpoints = intact
save_and_release()
return maintain_reply{
  has_more = rest == 0, now_ms = now_text, ready = ready_lanes, visits = results, has_shortened_waits = clock.has_shortened_waits,
  emptied = emptied_lanes,
}
