-- The events of a lane, in the list `queue`. `event_list.lua` reads and writes such lists.
--
-- The first `kept_events` events are delivered or skipped, and stay in the list so that they can be viewed and resent.
-- Behind them are `waiting_events` events. The first of these is the lane's head.
--
-- The metadata is the record `metadata`. An event that went to several lanes has its body only once, in the hash `bodies`,
-- and an empty body in the list.
--
-- An event that was erased is still in the list, with 0 bytes and without a contact.
--@include lanes/lane_state lanes/shared_bodies lanes/event_list
--@records attempt metadata
--@constants METADATA_SEQ

-- Whether only a tombstone is left of an event.
local function is_erased(event) return event.bytes == 0 end

-- Returns the number of the event with this metadata.
local function seq_of(metadata) return tonumber(string.match(metadata, METADATA_SEQ)) end

-- Returns the size of a key, which `command` reads, or nil if the key has the wrong type.
local function size_of(command, key) return tonumber(redis.pcall(command, key)) end

-- Returns the metadata of a waiting event; the head is the first, 0.
local function waiting_metadata(lane, index) return EventList.metadata(lane.queue, lane.kept_events + index) end

-- Adds an event with the next number to a lane. `rest` is its metadata from the number of bytes on.
local function push_event(lane, bytes, rest, body)
  local endpoint = lane.endpoint
  endpoint.last_seq, endpoint.changed = endpoint.last_seq + 1, true
  endpoint.events_bound, endpoint.bytes_bound = endpoint.events_bound + 1, endpoint.bytes_bound + bytes
  lane.waiting_events, lane.waiting_bytes, lane.changed = lane.waiting_events + 1, lane.waiting_bytes + bytes, true
  count_waiting(endpoint, 1)
  EventList.push_back(lane.queue, decimal(endpoint.last_seq) .. ' ' .. now_text .. ' ' .. rest, body)
end

-- Counts the events of a lane again if its list differs from its record, as after a script that an error or a cut-off
-- append-only file has ended halfway. The lane would otherwise be claimed for ever. An event waits unless the record knows
-- that the lane has passed it. The number of bytes is estimated.
local function recount(lane)
  local endpoint = lane.endpoint
  EventList.delete_fragment(lane.queue)
  local events = EventList.count(lane.queue)
  local kept = math.min(lane.kept_events, events)
  local head_seq = read_attempt(lane.attempt).seq
  if head_seq == 0 then head_seq = lane.delivered_below end
  while head_seq > 0 and kept > 0 and seq_of(EventList.metadata(lane.queue, kept - 1)) >= head_seq do kept = kept - 1 end
  local waiting = events - kept
  count_waiting(endpoint, waiting - lane.waiting_events)
  lane.waiting_bytes = lane.waiting_events > 0 and math.floor(lane.waiting_bytes * waiting / lane.waiting_events) or 0
  lane.kept_events, lane.waiting_events, lane.followers, lane.changed = kept, waiting, 0, true
end

-- The head has left the lane, and with it the lease.
local function clear_head(lane)
  end_lease(lane)
  lane.attempt, lane.is_tried = NO_ATTEMPT, 0
end

-- Whether the list has as many events as the lane's record says.
local function is_complete(lane)
  return EventList.count(lane.queue) == lane.kept_events + lane.waiting_events
end

-- Continues a lane whose head is missing with the event behind it.
local function repair_missing_head(lane)
  recount(lane)
  clear_head(lane)
  if lane.waiting_events > 0 then set_state(lane, READY, now) else set_state(lane, IDLE) end
end
