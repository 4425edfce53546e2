-- Events that leave a lane without being delivered, and the dropped list.
--
-- The hash `dropped` has the record `dropped_event` for each event id, and the hash `dropped_bodies` its body,
-- unless that is shared. The sorted sets `dropped_by_number` and `dropped_by_time` have the ids. While one of these keys has the
-- wrong type, the list takes no event. It can still shrink, or its memory would cost other workspaces their events.
--
-- The list `drops` has the record `drop` for the last dropped events, also for those that are no longer in the dropped list.
-- `RESENT_DROP_SUFFIX` follows that of a resent copy, whose event may have been delivered.
--
-- A limit drops hundreds of events in a step, while the intake waits. So these functions take lists of events, and write each
-- key once.
--@include lanes/queue outbox/outbox dropped/dropped_list dropped/drop_warnings lanes/backlog_warnings dropped/loss
--@include journal/journal
--@records drop requeued
--@constants ORIGINAL_SEQ_PREFIX RECORDS_COPIES_MARK RESENT_DROP_SUFFIX
local Dropped = {}

-- Removes the first `count` of these ids from the dropped list, and from its bodies and indexes as far as these have the right
-- types.
function Dropped.unlist(endpoint, ids, count)
  for first, last in chunks(1, count) do
    call('HDEL', endpoint.dropped, unpack(ids, first, last))
    redis.pcall('HDEL', endpoint.dropped_bodies, unpack(ids, first, last))
    redis.pcall('ZREM', endpoint.dropped_by_number, unpack(ids, first, last))
    redis.pcall('ZREM', endpoint.dropped_by_time, unpack(ids, first, last))
  end
end

-- Returns the entry of each id, or false.
function Dropped.entries_of(endpoint, ids)
  local entries = {}
  for first, last in chunks(1, #ids) do
    for i, entry in ipairs(call('HMGET', endpoint.dropped, unpack(ids, first, last))) do entries[first + i - 1] = entry end
  end
  return entries
end

-- Takes an event out of the dropped list. Returns its metadata, or nil.
function Dropped.remove_entry(endpoint, id)
  local entry = call('HGET', endpoint.dropped, id)
  if not entry then return nil end
  local metadata = DroppedList.metadata_of(entry)
  Dropped.unlist(endpoint, {id}, 1)
  local list = DroppedList.of(endpoint)
  if list.discarded > 0 and read_dropped_event(entry).reason == 'discarded' then list.discarded = list.discarded - 1 end
  DroppedList.resize(endpoint, -1, -read_metadata(metadata).bytes)
  DroppedList.save(endpoint)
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

-- Derives the record of the dropped list from its entries if the two differ, because a limit would otherwise try for ever to
-- delete entries that are not there. Returns whether it did.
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
  DroppedList.save(endpoint)
  return true
end

-- Deletes events of the dropped list because of a limit, in the order of their ids. With `is_needed`, it goes on only while
-- that returns true. Returns how many ids it has examined, and how many of them had an entry.
function Dropped.lose(endpoint, ids, has_expired, is_needed)
  if #ids == 0 then return 0, 0 end
  local list = DroppedList.of(endpoint)
  local texts = Dropped.entries_of(endpoint, ids)
  local examined, lost = 0, {}
  repeat
    examined = examined + 1
    if texts[examined] then
      local entry = read_dropped_event(texts[examined])
      local event = read_metadata(entry.metadata)
      lost[#lost + 1] = event
      if list.discarded > 0 and entry.reason == 'discarded' then list.discarded = list.discarded - 1 end
      DroppedList.resize(endpoint, -1, -event.bytes)
      if entry.reason ~= 'discarded' then count_gone(endpoint, event, has_expired) end
    end
  until examined == #ids or is_needed and not is_needed()
  Dropped.unlist(endpoint, ids, examined)
  save_gone(endpoint)
  release_bodies(endpoint.workspace.partition, lost)
  return examined, #lost
end

-- Makes room in the dropped list, by up to `wanted` events and as long as `is_needed` says. The next visit of maintenance
-- reports how often that was needed. Returns the number of events, which is 0 if it has only corrected the record.
function Dropped.delete_oldest(endpoint, wanted, is_needed)
  if Dropped.recount(endpoint) then return 0 end
  wanted = math.min(wanted, CHUNK)
  local ids = redis.pcall('ZRANGE', endpoint.dropped_by_number, 0, wanted - 1)
  -- If the index is deleted or damaged, any entries make room.
  if #ids == 0 then ids = call('HRANDFIELD', endpoint.dropped, wanted) end
  local examined, lost = Dropped.lose(endpoint, ids, false, is_needed)
  if lost > 0 and not endpoint.is_evicted then
    local list = DroppedList.of(endpoint)
    list.overflowed = list.overflowed + lost
    DroppedList.save(endpoint)
    request_visit(endpoint)
  end
  return examined
end

-- Returns the number that an event had first.
function Dropped.original_seq_of(event)
  return tonumber(string.match(' ' .. event.unknown, ' ' .. ORIGINAL_SEQ_PREFIX .. '(%d+)')) or event.seq
end

-- Adds events whose ids the dropped list does not have, and then enforces its limit.
function Dropped.write_entries(endpoint, events, reason, dropped_ms)
  if #events == 0 then return end
  local list = DroppedList.of(endpoint)
  local entries, bodies, by_number, by_time = {}, {}, {}, {}
  local dropped_text = decimal(dropped_ms)
  for i, event in ipairs(events) do
    entries[2 * i - 1], entries[2 * i] = event.id, make_dropped_event(dropped_ms, reason, event.metadata)
    by_number[2 * i - 1], by_number[2 * i] = decimal(event.seq), event.id
    by_time[2 * i - 1], by_time[2 * i] = dropped_text, event.id
    if event.body_id == NO_SHARED_BODY then
      bodies[#bodies + 1] = event.id
      bodies[#bodies + 1] = event.body
    end
    DroppedList.resize(endpoint, 1, event.bytes)
  end
  call_with_all('HSET', endpoint.dropped, entries)
  call_with_all('HSET', endpoint.dropped_bodies, bodies)
  call_with_all('ZADD', endpoint.dropped_by_number, by_number)
  call_with_all('ZADD', endpoint.dropped_by_time, by_time)
  if reason ~= 'discarded' and list.unwarned_since_ms == 0 then list.unwarned_since_ms = now end
  if reason == 'discarded' then list.discarded = list.discarded + #events end
  DroppedList.save(endpoint)
  while list.events > policy.dropped_events do Dropped.delete_oldest(endpoint, list.events - policy.dropped_events) end
end

-- The list has one entry for each id. An event takes the place of its own copy, or of another event, which is then lost.
function Dropped.free_id_of(endpoint, event)
  local listed = call('HGET', endpoint.dropped, event.id)
  if not listed then return end
  local is_same = Dropped.original_seq_of(read_metadata(DroppedList.metadata_of(listed))) == Dropped.original_seq_of(event)
  if is_same then Dropped.delete(endpoint, event.id) else Dropped.lose(endpoint, {event.id}) end
end

-- Adds events to the dropped list. Each also has `metadata` and `body`.
function Dropped.add_entries(endpoint, events, reason, dropped_ms)
  if #events == 0 then return end
  local ids = {}
  for i, event in ipairs(events) do ids[i] = event.id end
  local listed = Dropped.entries_of(endpoint, ids)
  local unwritten, is_added = {}, {}
  for i, event in ipairs(events) do
    if listed[i] or is_added[event.id] then
      -- The events before it can push the other one out of the list.
      Dropped.write_entries(endpoint, unwritten, reason, dropped_ms)
      unwritten = {}
      Dropped.free_id_of(endpoint, event)
    end
    unwritten[#unwritten + 1] = event
    is_added[event.id] = true
  end
  Dropped.write_entries(endpoint, unwritten, reason, dropped_ms)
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

-- Takes waiting events out of a lane, from a position on. With `keep`, each gets its `metadata` and `body`.
function Dropped.remove_at(lane, position, events, keep)
  Dropped.set_kept_aside(lane)
  local elements = keep and EventList.read(lane.queue, position, #events)
  local bytes = 0
  for i, event in ipairs(events) do
    bytes = bytes + event.bytes
    if keep then event.metadata, event.body = EventList.event_in(elements, i - 1) end
  end
  EventList.delete(lane.queue, position, #events)
  count_waiting(lane.endpoint, -#events)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - #events, math.max(0, lane.waiting_bytes - bytes)
  lane.changed = true
  if position == 0 then clear_head(lane) end
  request_visit(lane.endpoint)
end

-- The same for a lane's first events, or the first ones behind the head and its followers.
function Dropped.remove_events(lane, events, is_head, keep)
  local position = is_head and 0 or 1 + lane.followers
  Dropped.remove_at(lane, position, events, keep)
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
  if policy.archives == 1 then journal_of_endpoint(endpoint, 'd ', drop .. ' ' .. RECORDS_COPIES_MARK) end
end

-- Adds events to the history of drops, and to the journal.
function Dropped.write_history(endpoint, events, reason)
  local partition = endpoint.workspace.partition
  local is_collected_by_caller = partition.unwritten
  partition.unwritten = partition.unwritten or {}
  local drops = {}
  for i, event in ipairs(events) do
    local drop = make_drop(event.seq, now, reason, event.event_type, event.id)
    local suffix = event.resent == 1 and RESENT_DROP_SUFFIX or ''
    drops[i] = drop .. suffix
    Dropped.journal_drop(endpoint, drop)
  end
  -- Maintenance reports a damaged history.
  local length
  for first, last in chunks(1, #drops) do length = redis.pcall('RPUSH', endpoint.drops, unpack(drops, first, last)) end
  if type(length) == 'number' and length > policy.log_events then
    call('LTRIM', endpoint.drops, math.min(#drops, length - policy.log_events), -1)
  end
  if is_collected_by_caller then return end
  write_journal(partition, partition.unwritten)
  partition.unwritten = nil
end

-- Warns the owner of events that are about to be dropped.
function Dropped.warn(endpoint, events, reason, keep)
  if reason == 'discarded' then return end
  for _, event in ipairs(events) do
    if not is_erased(event) then
      DropWarnings.warn_of_drop(endpoint)
      if keep and (reason == 'backlog_events' or reason == 'backlog_age') then DropWarnings.warn_of_being_full(endpoint) end
      return
    end
  end
end

-- Records events that have left their lanes. `keep` adds them to the dropped list.
--
-- If that list is damaged, callers do not keep them, and they count as lost. A refusal would let a backlog fill Redis, or have
-- an exhausted event sent again and again. Callers that can wait for the repair check the keys first.
function Dropped.record(endpoint, events, reason, keep)
  Dropped.write_history(endpoint, events, reason)
  local kept, deleted = {}, {}
  for _, event in ipairs(events) do
    if keep and not is_erased(event) then
      kept[#kept + 1] = event
    else
      deleted[#deleted + 1] = event
      if reason ~= 'discarded' and not is_erased(event) then count_gone(endpoint, event) end
    end
  end
  if not keep then save_gone(endpoint) end
  Dropped.add_entries(endpoint, kept, reason, now)
  release_bodies(endpoint.workspace.partition, deleted)
end

-- Moves the head of a lane to the dropped list, and returns it.
function Dropped.drop_head(lane, reason)
  local events = {read_metadata(waiting_metadata(lane, 0))}
  local keep = DroppedList.is_readable(lane.endpoint)
  Dropped.warn(lane.endpoint, events, reason, keep)
  Dropped.remove_events(lane, events, true, keep)
  Dropped.record(lane.endpoint, events, reason, keep)
  return events[1]
end

-- Raises an error if a key that an event needs to wait again has the wrong type. A later error would lose the event.
function Dropped.check_keys_for_return(endpoint)
  DroppedList.sizes(endpoint)
  call('HLEN', endpoint.resent)
  for _, lane in ipairs(endpoint.lanes) do call('LLEN', lane.queue) end
end

-- Records in the journal that an event waits again, with the number `seq`.
function Dropped.record_requeued(endpoint, earlier_seq, seq, event)
  if policy.archives == 0 then return end
  journal_of_endpoint(endpoint, 'r ', make_requeued(earlier_seq, seq, event.event_type, event.id))
end
