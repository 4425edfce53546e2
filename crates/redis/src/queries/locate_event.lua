-- Finds the payload of an event, and its place in the queue. Of the backlog it examines only the oldest events, or the one
-- with a given number. `search_lane.lua` searches the rest.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key dropped dropped_bodies resent
--@keys lane queue kept
--@include lanes/kept lanes/backlog lease/retry replays/waiting
-- A call examines about this many events. It has to find its start in each lane, so it examines more if there are many.
local EVENTS_PER_CALL = math.min(1000, math.max(128, 16 * #lanes))
local endpoint, id = endpoints[1], args.event
if not exists(endpoint) then return located_reply{} end

local function can_be_found(event) return args.finds_erased or not is_erased(event) end

-- Returns metadata and body of a waiting event, and its place.
local function found_at(lane, position)
  local metadata, body = EventList.get(lane.queue, lane.kept_events + position)
  return metadata, body, place_reply{
    lane = lane_name(lane), events_ahead = position, waits_for_older_lanes = not Generations.is_oldest(lane),
    retry = retry_of(lane),
  }
end

-- Searches what can be found without reading the backlog: resent events, kept payloads, the dropped list, and heads.
local function find_outside_backlog()
  for _, copy in ipairs(waiting_copies(endpoint, id)) do
    if can_be_found(read_metadata(waiting_metadata(copy.lane, copy.position))) then
      return found_at(copy.lane, copy.position)
    end
  end
  local metadata, body = find_kept(endpoint, id)
  if metadata then return metadata, body end
  local dropped = call('HGET', endpoint.dropped, id)
  if dropped then return DroppedList.metadata_of(dropped), call('HGET', endpoint.dropped_bodies, id) or '' end
  for _, lane in ipairs(endpoint.lanes) do
    local head = lane.attempt ~= NO_ATTEMPT and waiting_metadata(lane, 0)
    local event = head and read_metadata(head)
    if event and event.id == id and can_be_found(event) then
      return found_at(lane, 0)
    end
  end
end

local function is_wanted(metadata)
  local event = string.find(metadata, id, 1, true) and read_metadata(metadata)
  return event and event.id == id and can_be_found(event)
end

local function find_by_number()
  for _, lane in ipairs(endpoint.lanes) do
    local position, seq = first_from(lane, args.seq)
    if seq == args.seq then
      local metadata, body, place = found_at(lane, position)
      if is_wanted(metadata) then return metadata, body, place end
    end
  end
end

local rests, searched = {}, 0

-- Searches the events with the lowest numbers, and notes the rest of each lane. No budget pays for this, so it reads no bodies.
local function find_in_front()
  local first_seq = math.huge
  for _, lane in ipairs(endpoint.lanes) do
    local _, seq = first_from(lane, 0)
    first_seq = math.min(first_seq, seq or first_seq)
  end
  local end_seq = sum_backlog(endpoint.lanes) > EVENTS_PER_CALL and first_seq + EVENTS_PER_CALL or math.huge
  local found_lane, found_position
  for _, lane in ipairs(endpoint.lanes) do
    local position = 0
    while position < lane.waiting_events do
      local metadata = waiting_metadata(lane, position)
      if not metadata then break end
      local seq = seq_of(metadata)
      if seq >= end_seq then
        rests[#rests + 1] = rest_reply{lane = lane_name(lane), from = seq, events = lane.waiting_events - position}
        break
      end
      if is_wanted(metadata) then found_lane, found_position, end_seq = lane, position, seq end
      position = position + 1
    end
    searched = searched + position
  end
  if found_lane then return found_at(found_lane, found_position) end
end

local find_in_backlog = args.seq and find_by_number or find_in_front
local metadata, body, place = find_outside_backlog()
if not metadata then metadata, body, place = find_in_backlog() end
if not metadata then return located_reply{rests = rests, searched = searched} end
local shared_body = shared_body_of(endpoint.workspace.partition, metadata)
return located_reply{event = event_reply{metadata = metadata, body = body, shared_body = shared_body}, place = place}
