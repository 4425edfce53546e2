-- Drops the oldest events of an endpoint, from all of its lanes.
--
-- A round first chooses its events, and only reads for that. It then changes each lane once, and records the events together.
--@include dropped/dropped lanes/seek
local Oldest = {}

-- Names of lanes that lost their last event.
local emptied_lanes = {}

-- Returns the first event of a lane that can be dropped, or nil. Events that were leased are skipped, unless
-- `can_drop_leased` says otherwise.
function Oldest.first_droppable(lane, can_drop_leased)
  local is_head = lane.attempt == NO_ATTEMPT or can_drop_leased(lane)
  local metadata = waiting_metadata(lane, is_head and 0 or 1 + lane.followers)
  if not metadata then return nil end
  local event = read_metadata(metadata)
  event.is_head = is_head
  return event
end

-- Returns a reader for each lane that has an event to drop. `event` is its next one, and `chosen` has those before it.
function Oldest.readers_of(some_lanes, can_drop_leased)
  local readers = {}
  for _, lane in ipairs(some_lanes) do
    local event = Oldest.first_droppable(lane, can_drop_leased)
    if event then readers[#readers + 1] = {lane = lane, event = event, is_head = event.is_head, chosen = {}} end
  end
  return readers
end

-- Chooses the next event of a reader, which will probably be asked for `expected` more.
function Oldest.advance(reader, expected)
  local lane = reader.lane
  reader.chosen[#reader.chosen + 1] = reader.event
  reader.following = reader.following or waiting_from(lane, reader.is_head and 1 or 2 + lane.followers, expected)
  local metadata = reader.following()
  reader.event = metadata and read_metadata(metadata)
end

-- Returns the reader whose next event has the lowest number, or nil.
function Oldest.among(readers)
  local oldest, oldest_seq = nil, math.huge
  for i = 1, #readers do
    local event = readers[i].event
    if event and event.seq < oldest_seq then oldest, oldest_seq = readers[i], event.seq end
  end
  return oldest
end

-- Chooses the events of a round, oldest first, and adds them to `total`. Also returns whether another round has to follow.
function Oldest.choose(readers, limit, keep, must_drop, total)
  local events, bytes = {}, 0
  local expected = math.min(seeking.EVENTS_PER_COMMAND, math.ceil(limit / math.max(1, #readers)))
  while total.events < limit do
    -- The bodies of kept events pass through the script's memory.
    if #events == CHUNK or keep and bytes >= seeking.BYTES_PER_READ then return events, true end
    local reader = Oldest.among(readers)
    if not reader then break end
    local event = reader.event
    if must_drop(event, total) then
      events[#events + 1], bytes = event, bytes + event.bytes
      total.events, total.bytes = total.events + 1, total.bytes + event.bytes
      Oldest.advance(reader, expected)
    else
      reader.event = nil
    end
  end
  return events, false
end

-- Takes the events that a reader has chosen out of its lane.
function Oldest.remove_chosen(reader, keep)
  local lane = reader.lane
  if #reader.chosen == 0 then return end
  Dropped.remove_events(lane, reader.chosen, reader.is_head, keep)
  if lane.waiting_events == 0 then
    set_state(lane, IDLE)
    emptied_lanes[#emptied_lanes + 1] = lane_name(lane)
  end
end

-- Drops up to `limit` events, oldest first, and announces them. The lanes belong to one endpoint. `keep` adds the events to
-- the dropped list. Returns how many were dropped.
--
-- A lane loses events until `must_drop(event, total)` is false. `total` has the `events` and `bytes` that were chosen before
-- that event, which the records of the lanes may still count.
function Oldest.drop(some_lanes, limit, reason, keep, must_drop, can_drop_leased)
  if limit <= 0 or #some_lanes == 0 then return 0 end
  local endpoint = some_lanes[1].endpoint
  local total = {events = 0, bytes = 0}
  repeat
    local readers = Oldest.readers_of(some_lanes, can_drop_leased)
    local events, has_more = Oldest.choose(readers, limit, keep, must_drop, total)
    if #events == 0 then break end
    keep = keep and DroppedList.is_readable(endpoint)
    Dropped.warn(endpoint, events, reason, keep)
    for _, reader in ipairs(readers) do Oldest.remove_chosen(reader, keep) end
    Dropped.record(endpoint, events, reason, keep)
  until not has_more
  if total.events > 0 then Outbox.count_drops(endpoint, reason, total.events) end
  return total.events
end
