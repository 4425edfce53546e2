-- Moves waiting events from the older lane generations to the newest one. One bounded step; `store::moves` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key resent
--@keys lane queue
--@include lanes/moves lanes/lane_choice lanes/release scripts/all_lanes
--@records resent_copy
--@constants MOVE_STEP_BYTES
local endpoint = endpoints[1]
local generations = Generations.of(endpoint)
local newest, lanes_of = generations[#generations], lanes_by_generation(endpoint)

-- A key of the wrong type must raise its error before anything has moved. `sources` reads all lists.
call('HLEN', endpoint.resent)
if endpoint.is_restricted == 1 then Health.of(endpoint) end
local sources = Moves.sources(endpoint)

-- Records the new lane of a resent event; see replays/waiting.lua.
local function record_lane_of_copy(event, lane)
  local copies = {}
  for text in string.gmatch(call('HGET', endpoint.resent, event.id) or '', '[^,]+') do
    local copy = read_resent_copy(text)
    copies[#copies + 1] = copy.seq == event.seq and make_resent_copy(copy.seq, lane.id) or text
  end
  if #copies > 0 then call('HSET', endpoint.resent, event.id, table.concat(copies, ',') .. ',') end
end

local function move_last_event(source)
  local event = source.last_event
  local target = lane_of(event.contact, lanes_of[newest.number])
  EventList.move_last(source.queue, target.queue)
  source.waiting_events, source.waiting_bytes = source.waiting_events - 1, math.max(0, source.waiting_bytes - event.bytes)
  target.waiting_events, target.waiting_bytes = target.waiting_events + 1, target.waiting_bytes + event.bytes
  source.changed, target.changed = true, true
  newest.first_seq = event.seq
  -- The target must count as busy before the source's generation can end.
  if target.state == IDLE then set_state(target, HELD) end
  if source.waiting_events == 0 then set_state(source, IDLE) end
  if event.resent == 1 then record_lane_of_copy(event, target) end
  Moves.read_last_event(source)
end

-- Removes the empty generations between the oldest and the newest, with the records of their lanes.
local function remove_emptied_generations()
  for i = #generations - 1, 2, -1 do
    if generations[i].busy == 0 then
      for _, lane in ipairs(lanes_of[generations[i].number]) do
        call('HDEL', endpoint.key, lane.id)
        lane.changed = false
      end
      table.remove(generations, i)
      generations.version = generations.version + 1
    end
  end
end

local moved, moved_bytes = 0, 0
local source = Moves.next_source(sources)
while source and Moves.can_move_from(source) and moved < args.limit and moved_bytes < MOVE_STEP_BYTES do
  moved, moved_bytes = moved + 1, moved_bytes + source.last_event.bytes
  move_last_event(source)
  source = Moves.next_source(sources)
end
if moved > 0 then
  -- The measured progress is that of the older lanes.
  call('HDEL', endpoint.key, 'readings')
  remove_emptied_generations()
  Generations.save(endpoint)
  save_and_release()
end

local progress = MOVE_DONE
if source and Moves.can_move_from(source) then
  progress = MOVE_MORE
elseif source and is_leased(source) then
  progress = MOVE_LEASED
end
return move_reply{moved = moved, progress = progress, ready = ready_lanes}
