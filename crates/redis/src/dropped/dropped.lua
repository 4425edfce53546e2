-- Events that leave a lane without being delivered, and the dropped list.
--
-- The hash `dropped` has the record `dropped_event` for each event id, and the hash `dropped_bodies` its body,
-- unless that is shared. The sorted sets `dropped_by_number` and `dropped_by_time` have the ids. While one of these keys has the
-- wrong type, the list takes no event. It can still shrink, or its memory would cost other workspaces their events.
--
-- The list `drops` has the record `drop` for the last dropped events, also for those that are no longer in the dropped list.
-- `RESENT_DROP_SUFFIX` follows that of a resent copy, whose event may have been delivered.
--@include lanes/queue outbox/outbox dropped/dropped_list dropped/drop_warnings lanes/backlog_warnings dropped/loss
--@include journal/journal
--@records drop requeued
--@constants ORIGINAL_SEQ_PREFIX RECORDS_COPIES_MARK RESENT_DROP_SUFFIX
local Dropped = {}

-- Removes an id from the bodies and indexes of the dropped list, as far as these have the right types.
function Dropped.unlist(endpoint, id)
  redis.pcall('HDEL', endpoint.dropped_bodies, id)
  redis.pcall('ZREM', endpoint.dropped_by_number, id)
  redis.pcall('ZREM', endpoint.dropped_by_time, id)
end

-- Takes an event out of the dropped list. Returns its metadata, or nil.
function Dropped.remove_entry(endpoint, id)
  local entry = call('HGET', endpoint.dropped, id)
  if not entry then return nil end
  local metadata = DroppedList.metadata_of(entry)
  call('HDEL', endpoint.dropped, id)
  Dropped.unlist(endpoint, id)
  local list = DroppedList.of(endpoint)
  if list.discarded > 0 and read_dropped_event(entry).reason == 'discarded' then list.discarded = list.discarded - 1 end
  DroppedList.resize(endpoint, -1, -read_metadata(metadata).bytes)
  return metadata
end

-- The same, and also returns its body.
function Dropped.remove(endpoint, id)
  local body = call('HGET', endpoint.dropped_bodies, id) or ''
  return Dropped.remove_entry(endpoint, id), body
end

-- Deletes an event of the dropped list.
function Dropped.delete(endpoint, id)
  local metadata = Dropped.remove_entry(endpoint, id)
  if metadata then release_body(endpoint.workspace.partition, read_metadata(metadata).body_id) end
end

-- Derives the record of the dropped list from its entries, if something other than Recadero has deleted them.
-- Returns whether it did.
function Dropped.recount(endpoint)
  local list, events = DroppedList.of(endpoint), size_of('HLEN', endpoint.dropped) or 0
  if events == list.events then return false end
  if events == 0 then call('UNLINK', endpoint.dropped_bodies, endpoint.dropped_by_number, endpoint.dropped_by_time) end
  local bytes, discarded = 0, 0
  for _, text in ipairs(events > 0 and call('HVALS', endpoint.dropped) or {}) do
    local entry = read_dropped_event(text)
    bytes = bytes + read_metadata(entry.metadata).bytes
    if entry.reason == 'discarded' then discarded = discarded + 1 end
  end
  list.discarded = discarded
  DroppedList.resize(endpoint, events - list.events, bytes - list.bytes)
  return true
end

-- Corrects the record of the dropped list. A list whose keys disagree may be under repair, so it is left alone until a limit
-- needs its room. An entry with a shared body has none of its own. Returns whether it recounted the list.
function Dropped.repair(endpoint)
  local entries, bodies, by_number, by_time = DroppedList.sizes(endpoint)
  local do_keys_agree = entries == by_number and entries == by_time and entries >= bodies
  return do_keys_agree and entries ~= DroppedList.of(endpoint).events and Dropped.recount(endpoint)
end

-- Deletes an event of the dropped list because of a limit.
function Dropped.lose(endpoint, id, has_expired)
  local text = call('HGET', endpoint.dropped, id)
  if not text then
    -- Something other than Recadero has deleted the entry.
    Dropped.unlist(endpoint, id)
    Dropped.recount(endpoint)
    return
  end
  local entry = read_dropped_event(text)
  Dropped.delete(endpoint, id)
  if entry.reason ~= 'discarded' then count_gone(endpoint, read_metadata(entry.metadata), has_expired) end
end

-- Makes room in the dropped list. The next visit of maintenance reports how often that was needed. Returns false if it has
-- only corrected the record.
function Dropped.delete_oldest(endpoint)
  if Dropped.recount(endpoint) then return false end
  -- If the index is deleted or damaged, any entry makes room.
  local id = redis.pcall('ZRANGE', endpoint.dropped_by_number, 0, 0)[1] or call('HRANDFIELD', endpoint.dropped)
  if not endpoint.is_evicted and call('HEXISTS', endpoint.dropped, id) == 1 then
    local list = DroppedList.of(endpoint)
    list.overflowed = list.overflowed + 1
    request_visit(endpoint)
  end
  Dropped.lose(endpoint, id)
  return true
end

-- Returns the number that an event had first.
function Dropped.original_seq_of(event)
  return tonumber(string.match(' ' .. event.unknown, ' ' .. ORIGINAL_SEQ_PREFIX .. '(%d+)')) or event.seq
end

-- The list has one entry for each id. An event takes the place of its own copy, or of another event, which is then lost.
function Dropped.add_entry(endpoint, event, metadata, body, reason)
  local listed = call('HGET', endpoint.dropped, event.id)
  if listed then
    local is_same = Dropped.original_seq_of(read_metadata(DroppedList.metadata_of(listed))) == Dropped.original_seq_of(event)
    if is_same then Dropped.delete(endpoint, event.id) else Dropped.lose(endpoint, event.id) end
  end
  call('HSET', endpoint.dropped, event.id, make_dropped_event(now, reason, metadata))
  if event.body_id == NO_SHARED_BODY then call('HSET', endpoint.dropped_bodies, event.id, body) end
  call('ZADD', endpoint.dropped_by_number, event.seq, event.id)
  call('ZADD', endpoint.dropped_by_time, now_text, event.id)
  local list = DroppedList.of(endpoint)
  if reason ~= 'discarded' and list.unwarned_since_ms == 0 then list.unwarned_since_ms = now end
  if reason == 'discarded' then list.discarded = list.discarded + 1 end
  DroppedList.resize(endpoint, 1, event.bytes)
  while DroppedList.of(endpoint).events > policy.dropped_events do Dropped.delete_oldest(endpoint) end
end

-- Moves the kept payloads in front of the queue to the list `kept`, so that the head is the first event of the queue. If that
-- key has the wrong type, they are deleted, because no limit could drop an event otherwise.
function Dropped.set_kept_aside(lane)
  local count = lane.kept_events
  if count == 0 then return end
  lane.kept_events, lane.changed = 0, true
  if not size_of('LLEN', lane.kept) then return delete_oldest(lane.endpoint, lane.queue, count) end
  EventList.move_first(lane.queue, count, lane.kept)
  local excess = EventList.count(lane.kept) - policy.log_payloads
  if excess > 0 then delete_oldest(lane.endpoint, lane.kept, excess) end
end

-- Takes the head out of a lane, or the first event behind its followers. Returns it, its metadata and its body.
function Dropped.remove_event(lane, is_head)
  Dropped.set_kept_aside(lane)
  local endpoint = lane.endpoint
  local metadata, body = EventList.take(lane.queue, is_head and 0 or 1 + lane.followers)
  local event = read_metadata(metadata)
  count_waiting(endpoint, -1)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - 1, math.max(0, lane.waiting_bytes - event.bytes)
  lane.changed = true
  if is_head then clear_head(lane) end
  request_visit(endpoint)
  return event, metadata, body
end

-- Deletes the first waiting events of a lane, which have this many bytes. The caller releases their shared bodies.
function Dropped.trim_lane(lane, events, bytes)
  Dropped.set_kept_aside(lane)
  EventList.delete_first(lane.queue, events)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - events, math.max(0, lane.waiting_bytes - bytes)
  count_waiting(lane.endpoint, -events)
  clear_head(lane)
  if lane.waiting_events == 0 then set_state(lane, IDLE) end
end

function Dropped.journal_drop(endpoint, drop)
  if policy.records_copies == 1 then drop = drop .. ' ' .. RECORDS_COPIES_MARK end
  if policy.archives == 1 then journal_of_endpoint(endpoint, 'd ', drop) end
end

-- Drops the head of a lane, or the first event behind its followers. `keep` adds it to the dropped list.
--
-- If that list is damaged, the event counts as lost. A refusal would let a backlog fill Redis, or have an exhausted event sent
-- again and again. Callers that can wait for the repair check the keys first.
function Dropped.drop_event(lane, is_head, reason, keep)
  keep = keep and DroppedList.is_readable(lane.endpoint)
  local endpoint = lane.endpoint
  local event, metadata, body = Dropped.remove_event(lane, is_head)
  if reason ~= 'discarded' and not is_erased(event) then
    DropWarnings.warn_of_drop(endpoint)
    if keep and (reason == 'backlog_events' or reason == 'backlog_age') then warn_of_being_full(endpoint) end
    if not keep then count_gone(endpoint, event) end
  end
  local drop = make_drop(event.seq, now, reason, event.event_type, event.id)
  local suffix = event.resent == 1 and policy.marks_resent_drops == 1 and RESENT_DROP_SUFFIX or ''
  -- Maintenance reports a damaged history.
  local length = redis.pcall('RPUSH', endpoint.drops, drop .. suffix)
  if type(length) == 'number' and length > policy.log_events then call('LPOP', endpoint.drops) end
  Dropped.journal_drop(endpoint, drop)
  if keep and not is_erased(event) then
    Dropped.add_entry(endpoint, event, metadata, body, reason)
  else
    release_body(endpoint.workspace.partition, event.body_id)
  end
  return event
end

-- Raises an error if a key that an event needs to wait again has the wrong type. A later error would lose the event.
function Dropped.check_keys_for_return(endpoint)
  DroppedList.sizes(endpoint)
  call('HLEN', endpoint.resent)
  for _, lane in ipairs(endpoint.lanes) do call('LLEN', lane.queue) end
end

-- Records in the journal that an event waits again, with the number `seq`.
function Dropped.record_requeued(endpoint, earlier_seq, seq, event)
  if policy.records_copies == 0 then return end
  journal_of_endpoint(endpoint, 'r ', make_requeued(earlier_seq, seq, event.event_type, event.id))
end

-- Returns the first event of a lane that can be dropped, or nil. Events that were leased are skipped, unless
-- `can_drop_leased` says otherwise.
function Dropped.first_droppable(lane, can_drop_leased)
  local is_head = lane.attempt == NO_ATTEMPT or can_drop_leased(lane)
  local metadata = waiting_metadata(lane, is_head and 0 or 1 + lane.followers)
  if not metadata then return nil end
  local event = read_metadata(metadata)
  event.is_head = is_head
  return event
end

-- Names of lanes that lost their last event.
local emptied_lanes = {}

-- Drops up to `limit` events for which `must_drop` is true, oldest first, and announces them. The lanes belong to one endpoint.
-- Returns how many were dropped.
function Dropped.drop_oldest(some_lanes, limit, reason, keep, must_drop, can_drop_leased)
  if limit <= 0 then return 0 end
  local first, count = {}, 0
  for _, lane in ipairs(some_lanes) do first[lane] = Dropped.first_droppable(lane, can_drop_leased) end
  while count < limit do
    local oldest
    for _, lane in ipairs(some_lanes) do
      local is_older = first[lane] and (not oldest or first[lane].seq < first[oldest].seq)
      if is_older and must_drop(first[lane]) then oldest = lane end
    end
    if not oldest then break end
    Dropped.drop_event(oldest, first[oldest].is_head, reason, keep)
    count = count + 1
    if oldest.waiting_events == 0 then
      set_state(oldest, IDLE)
      emptied_lanes[#emptied_lanes + 1] = lane_name(oldest)
    end
    first[oldest] = Dropped.first_droppable(oldest, can_drop_leased)
  end
  if count > 0 then Outbox.count_drops(some_lanes[1].endpoint, reason, count) end
  return count
end
