-- Takes the newest events out of the lanes, and lowers the cursor. One bounded step; `Shrink` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses visits
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include spill/spill lanes/moves lanes/backlog lanes/lane_choice lanes/release scripts/all_lanes
local endpoint = endpoints[1]
if endpoint.spilled_from == 0 then return 0 end
local generations = Generations.of(endpoint)
local newest = generations[#generations]
if endpoint.is_restricted == 1 then Health.of(endpoint) end
DroppedList.of(endpoint)

-- The lanes whose last event can go, by the number of that event.
local by_last_seq = {}
local function offer_last_event(lane)
  Moves.read_last_event(lane)
  if lane.last_event and Moves.can_move_from(lane) then by_last_seq[lane.last_event.seq] = lane end
end
for _, lane in ipairs(lanes_by_generation(endpoint)[newest.number]) do
  if is_complete(lane) then offer_last_event(lane) end
end

local events, bytes = sum_backlog(endpoint.lanes)
local function is_spare(event)
  if event.seq <= newest.first_seq or event.resent == 1 then return false end
  if event.at_ms < args.since_ms or event.at_ms >= args.until_ms then return false end
  return events > args.events_kept or bytes - event.bytes >= args.bytes_kept
end

local removed, newest_ms = {}, tonumber(call('HGET', endpoint.key, 'spilled_newest_ms')) or 0
local lane = by_last_seq[Spill.cursor(endpoint)]
while lane and #removed < args.limit and is_spare(lane.last_event) do
  local event = lane.last_event
  EventList.delete_last(lane.queue)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - 1, math.max(0, lane.waiting_bytes - event.bytes)
  lane.changed = true
  if lane.waiting_events == 0 then set_state(lane, IDLE) end
  events, bytes = events - 1, bytes - event.bytes
  removed[#removed + 1], newest_ms = event, math.max(newest_ms, event.at_ms)
  endpoint.spilled_from = event.seq
  offer_last_event(lane)
  lane = by_last_seq[event.seq - 1]
end
if #removed == 0 then return 0 end
call('HSET', endpoint.key, 'spilled_since_ms', decimal(removed[#removed].at_ms), 'spilled_newest_ms', decimal(newest_ms))
set_bounds(endpoint, endpoint.lanes)
save_and_release()
release_bodies(endpoint.workspace.partition, removed)
return #removed
