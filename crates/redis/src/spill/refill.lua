-- Appends spilled events to the lanes, and advances the cursor. `Refill` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect outbox notices visits spilled
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include spill/spill dropped/loss lanes/backlog lanes/lane_choice lanes/release scripts/all_lanes
local endpoint = endpoints[1]
if endpoint.spilled_from ~= args.after + 1 then return nil end
if (call('HGET', endpoint.workspace.key, 'erased_ms') or '0') ~= args.erased_ms then return nil end
local generations = Generations.of(endpoint)
local targets = lanes_by_generation(endpoint)[generations[#generations].number]
local last_seq = math.min(args.last_seq, Spill.run_end(endpoint))

-- A key of the wrong type must raise its error before anything is written.
for _, lane in ipairs(targets) do call('LLEN', lane.queue) end
DroppedList.of(endpoint)
if endpoint.is_restricted == 1 then Health.of(endpoint) end

local by_lane, returned = {}, 0
for _, event in ipairs(args.events) do
  if event.seq > last_seq then break end
  local lane = lane_of(event.contact, targets)
  local elements = by_lane[lane] or {}
  elements[#elements + 1] = event.metadata
  elements[#elements + 1] = event.body
  by_lane[lane], returned = elements, returned + 1
  lane.waiting_events, lane.waiting_bytes, lane.changed = lane.waiting_events + 1, lane.waiting_bytes + event.bytes, true
end
for _, lane in ipairs(targets) do
  if by_lane[lane] then
    call_with_all('RPUSH', lane.queue, by_lane[lane])
    if lane.state == IDLE and Generations.is_oldest(lane) then
      make_ready(lane)
    elseif lane.state == IDLE then
      set_state(lane, HELD)
    end
  end
end
count_waiting(endpoint, returned)

local since_ms = Spill.since_ms(endpoint)
call('HSET', endpoint.key, 'spilled_since_ms', args.since_ms)
local absent = Spill.advance(endpoint, last_seq) - returned
set_bounds(endpoint, endpoint.lanes)
request_visit(endpoint)
save()
if absent > 0 and args.reason then
  count_gone(endpoint, {seq = last_seq, at_ms = since_ms, is_spilled = true}, args.reason == 'backlog_age', absent)
  save_gone(endpoint)
  Outbox.count_drops(endpoint, args.reason, absent)
end
return refill_reply{absent = absent, ready = ready_lanes}
