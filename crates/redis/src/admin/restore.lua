-- Puts dropped events back into the lanes of a disabled endpoint, newest first. One bounded step; `RestoreRequest` has the
-- rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses visits journal borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops resent
--@keys lane queue kept
--@include dropped/dropped memory_pressure/borrowing lanes/delivered lanes/release replays/waiting lanes/lane_choice
--@include dropped/discarding scripts/all_lanes
--@constants RESENT_DROP_SUFFIX RESTORE_STEP_BYTES
local endpoint, limit, only_counts = endpoints[1], args.limit, args.only_counts
if endpoint.is_enabled == 1 then return restore_reply{} end
if discard_of(endpoint) then return restore_reply{} end
local generations = Generations.of(endpoint)
local list, lanes_of, delivered = DroppedList.of(endpoint), lanes_by_generation(endpoint), {}
for _, lane in ipairs(endpoint.lanes) do
  if is_leased(lane) and not only_counts then return restore_reply{is_leased = true} end
  delivered[lane] = delivered_below(lane)
end

-- Whether the receiver has got an event that has to come after this one.
local function is_overtaken(event)
  for _, targets in pairs(lanes_of) do
    if delivered[lane_of(event.contact, targets)] > event.seq then return true end
  end
  return list.delivered_below > event.seq
end

local function target_of(event)
  local generation = generations[1]
  for i = 2, #generations do
    if generations[i].first_seq <= event.seq then generation = generations[i] end
  end
  return lane_of(event.contact, lanes_of[generation.number])
end

-- Kept payloads are in the order of their numbers. Those of skipped events can be newer than a restored event.
local function delete_kept_above(lane, seq)
  Dropped.set_kept_aside(lane)
  local newest = EventList.metadata(lane.kept, -1)
  while newest and seq_of(newest) > seq do
    EventList.delete_last(lane.kept)
    release_body(endpoint.workspace.partition, read_metadata(newest).body_id)
    newest = EventList.metadata(lane.kept, -1)
  end
end

-- Merges events, newest first, with those at the front of a lane. Only a head that was tried, or an event that was moved
-- from another lane, outlasts newer events. So there is rarely more than one.
local function merge(lane, events)
  local oldest_seq, ahead = events[#events].seq, {}
  delete_kept_above(lane, oldest_seq)
  local head = EventList.metadata(lane.queue, 0)
  if head and seq_of(head) < oldest_seq then end_lease(lane) else clear_head(lane) end
  while head and seq_of(head) < events[1].seq do
    local metadata, body = EventList.take_first(lane.queue)
    ahead[#ahead + 1] = {metadata = metadata, body = body}
    head = EventList.metadata(lane.queue, 0)
  end
  local function push_ahead(above_seq)
    while #ahead > 0 and seq_of(ahead[#ahead].metadata) > above_seq do
      local event = table.remove(ahead)
      EventList.push_front(lane.queue, event.metadata, event.body)
    end
  end
  for _, event in ipairs(events) do
    push_ahead(event.seq)
    EventList.push_front(lane.queue, event.metadata, event.body)
    lane.waiting_events, lane.waiting_bytes = lane.waiting_events + 1, lane.waiting_bytes + event.bytes
  end
  push_ahead(0)
  if lane.state == IDLE then set_state(lane, HELD) end
  for _, event in ipairs(events) do
    if event.resent == 1 then record_copy(lane, event.id, event.seq) end
  end
end

local highest = args.below and '(' .. args.below or '+inf'
local ids = call('ZREVRANGEBYSCORE', endpoint.dropped_by_number, highest, '-inf', 'WITHSCORES', 'LIMIT', 0, limit)
local continue_below = #ids == 2 * limit and tonumber(ids[#ids])
local waiting_events, waiting_bytes = sum_backlog(limited_lanes(endpoint))
local events_max, bytes_max = limits_of(endpoint, args.lends)
if Spill.protects(endpoint) then events_max, bytes_max = math.huge, math.huge end
local restored, restored_bytes, by_lane = 0, 0, {}

-- Unlike a resend, a restore also changes the history of drops and the kept payloads.
local function check_keys_for_restore()
  Dropped.check_keys_for_return(endpoint)
  call('LLEN', endpoint.drops)
  for _, lane in ipairs(endpoint.lanes) do call('LLEN', lane.kept) end
end

local function take(entry, event)
  if restored == 0 then check_keys_for_restore() end
  event.metadata, event.body = Dropped.remove(endpoint, event.id)
  local drop = make_drop(event.seq, entry.dropped_ms, entry.reason, event.event_type, event.id)
  -- A miss reads the whole list, so the likely form comes first. A copy that was dropped before format 7 has no mark.
  if event.resent == 0 or call('LREM', endpoint.drops, -1, drop .. RESENT_DROP_SUFFIX) == 0 then
    call('LREM', endpoint.drops, -1, drop)
  end
  Dropped.record_requeued(endpoint, event.seq, event.seq, event)
  local lane = target_of(event)
  by_lane[lane] = by_lane[lane] or {}
  table.insert(by_lane[lane], event)
  restored, restored_bytes = restored + 1, restored_bytes + event.bytes
end

for i = 1, #ids, 2 do
  local entry = read_dropped_event(call('HGET', endpoint.dropped, ids[i]))
  local event = read_metadata(entry.metadata)
  local fits = waiting_events + restored < events_max and waiting_bytes + restored_bytes + event.bytes <= bytes_max
  local stays_dropped = entry.reason == 'discarded' or is_overtaken(event)
  if only_counts and not stays_dropped then
    restored = restored + 1
  elseif not stays_dropped then
    if not fits then
      continue_below = nil
      break
    end
    take(entry, event)
    if restored_bytes >= RESTORE_STEP_BYTES then
      continue_below = event.seq
      break
    end
  end
end

if not only_counts then
  for _, lane in ipairs(endpoint.lanes) do
    if by_lane[lane] then merge(lane, by_lane[lane]) end
  end
  if restored > 0 then
    list.restored_ms = now
    DroppedList.save(endpoint)
    count_waiting(endpoint, restored)
    request_visit(endpoint)
    endpoint.events_bound, endpoint.changed = endpoint.events_bound + restored, true
  end
  if continue_below then Health.end_recovery(endpoint) end
  save_and_release()
  if restored > 0 and not Spill.protects(endpoint) then borrow_if_needed(endpoint, limited_lanes(endpoint), args.lends) end
end
if continue_below then return restore_reply{restored = restored, continue_below = continue_below} end
return restore_reply{restored = restored, gone = DroppedList.gone_events(endpoint)}
