-- Ends the wait of a lane's head: it is tried now, or dropped. `AdminStore::unblock` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/dropped lanes/release
local lane = lanes[1]
if not exists(lane.endpoint) or lane.waiting_events == 0 or is_leased(lane) then return false end
local head = waiting_metadata(lane, 0)
if not head or read_metadata(head).id ~= args.event then return false end

local has_failed = lane.is_tried ~= 0
local waits = has_failed and is_waiting(lane)
if args.retries then
  local health = Health.of(lane.endpoint)
  local is_in_pause = lane.endpoint.is_enabled == 1 and health.is_probing == 1 and health.not_before_ms > now
  if not waits and not is_in_pause then return false end
  if has_failed then lane.is_tried, lane.changed = RETRIED_EARLY, true end
else
  if not has_failed then return false end
  -- A damaged list would lose the event.
  DroppedList.sizes(lane.endpoint)
  Dropped.drop_head(lane, 'discarded')
  Outbox.count_drops(lane.endpoint, 'discarded', 1)
end
if lane.waiting_events == 0 then
  set_state(lane, IDLE)
elseif waits then
  set_state(lane, READY, now)
end
if args.retries then end_pause(lane.endpoint) end
save_and_release()
return true
