-- Finds the payload of an event, and its place in the queue. The waiting events are searched in several calls, in the order
-- of their numbers.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key dropped dropped_bodies resent
--@keys lane queue kept
--@include kept backlog retry waiting
-- A call examines about this many events and bytes. It has to find its start in each lane, so it examines more if there
-- are many.
local EVENTS_PER_CALL = math.min(1000, math.max(128, 16 * #lanes))
local BYTES_PER_CALL = 1024 * EVENTS_PER_CALL
local endpoint, id, from = endpoints[1], args.event, args.from
if not exists(endpoint) then return located_reply{} end

local function can_be_found(event) return args.finds_erased or not is_erased(event) end

-- Returns metadata and body of a waiting event, and its place.
local function found_at(lane, position)
  local first = 2 * (lane.kept_events + position)
  local event = call('LRANGE', lane.queue, first, first + 1)
  return event[1], event[2], place_reply{
    lane = lane_name(lane), events_ahead = position, waits_for_older_lanes = not is_oldest(lane), retry = retry_of(lane),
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
  if dropped then return metadata_of_dropped(dropped), call('HGET', endpoint.dropped_bodies, id) or '' end
  for _, lane in ipairs(endpoint.lanes) do
    local head = lane.attempt ~= NO_ATTEMPT and waiting_metadata(lane, 0)
    local event = head and read_metadata(head)
    if event and event.id == id and can_be_found(event) then
      return found_at(lane, 0)
    end
  end
end

-- Returns the lowest number of a waiting event from `seq` on, or nil.
local function lowest_from(seq)
  local lowest
  for _, lane in ipairs(endpoint.lanes) do
    local _, found = first_from(lane, seq)
    if found and (not lowest or found < lowest) then lowest = found end
  end
  return lowest
end

-- Searches a part of the backlog. Returns metadata, body and place, or nil and the number at which the next part begins.
local function find_in_backlog()
  local first_seq = lowest_from(from)
  if not first_seq then return nil end
  local events, bytes = sum_backlog(endpoint.lanes)
  local count = math.min(EVENTS_PER_CALL, math.floor(BYTES_PER_CALL * events / math.max(bytes, 1)))
  local end_seq = first_seq + math.max(1, count)
  local found_lane, position, lowest
  for _, lane in ipairs(endpoint.lanes) do
    local first, last = first_from(lane, first_seq), first_from(lane, end_seq) - 1
    local start = 2 * (lane.kept_events + first)
    local elements = first <= last and call('LRANGE', lane.queue, start, 2 * (lane.kept_events + last) + 1) or {}
    for i = 1, #elements, 2 do
      local event = string.find(elements[i], id, 1, true) and read_metadata(elements[i])
      if event and event.id == id and can_be_found(event) and (not lowest or event.seq < lowest) then
        found_lane, position, lowest = lane, first + (i - 1) / 2, event.seq
      end
    end
  end
  if found_lane then return found_at(found_lane, position) end
  return nil, lowest_from(end_seq)
end

local metadata, body, place, continue_at
if from == 0 then metadata, body, place = find_outside_backlog() end
if not metadata then
  metadata, body, place = find_in_backlog()
  if not metadata then continue_at = body end
end
-- An event may have left its lane since the first call.
if not metadata and not continue_at and from > 0 then metadata, body, place = find_outside_backlog() end
if not metadata then return located_reply{continue_at = continue_at} end
local shared_body = shared_body_of(endpoint.workspace.partition, metadata)
return located_reply{event = event_reply{metadata = metadata, body = body, shared_body = shared_body}, place = place}
