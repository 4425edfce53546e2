-- Takes resent copies out of their lanes. One bounded step; `ReplayStore::withdraw` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/dropped lanes/release lanes/seek replays/former_drop scripts/all_lanes
local endpoint = endpoints[1]

-- Returns the lane and the position of the waiting event with this number, or nil.
local function find(seq)
  for _, lane in ipairs(endpoint.lanes) do
    local position, found = first_from(lane, seq)
    if found == seq then return lane, position end
  end
end

local function may_be_in_request(lane, position)
  if position == 0 then return is_leased(lane) end
  return position <= lane.followers
end

local function withdraw(copy)
  local lane, position = find(copy.seq)
  if not lane or may_be_in_request(lane, position) then return false end
  local events = {read_metadata(waiting_metadata(lane, position))}
  if events[1].resent == 0 then return false end
  local waits_for_retry = position == 0 and lane.is_tried ~= 0 and is_waiting(lane)
  Dropped.remove_at(lane, position, events, true)
  local event, former = FormerDrop.event_of(events[1])
  Dropped.write_history(endpoint, events, former and former.reason or copy.reason)
  if former then
    Dropped.add_entries(endpoint, {event}, former.reason, former.dropped_ms)
  else
    release_bodies(endpoint.workspace.partition, events)
  end
  if lane.waiting_events == 0 then
    set_state(lane, IDLE)
  elseif waits_for_retry then
    set_state(lane, READY, now)
  end
  return true
end

-- A damaged list would lose the events.
DroppedList.sizes(endpoint)
local withdrawn = 0
for _, copy in ipairs(args.copies) do
  if withdraw(copy) then withdrawn = withdrawn + 1 end
end
save_and_release()
return withdraw_reply{withdrawn = withdrawn}
