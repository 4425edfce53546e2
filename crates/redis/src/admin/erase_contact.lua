-- Erases what an endpoint stores about a contact. One bounded step.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses visits journal
--@keys workspace key
--@keys endpoint key log log_failures log_summaries dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include dropped/dropped logs/old_rows lanes/seek scripts/all_lanes
--@constants ROW_BATCH_EVENTS
local endpoint, contact, logged_contact = endpoints[1], args.contact, args.logged_contact
local waiting, payloads, dropped, rows = 0, 0, 0, 0
-- A step examines about this many elements. Replacing or deleting one takes longer than reading it.
local rest, REPLACEMENT_COST, DELETION_COST = 1000, 10, 2
-- A step in a longer list than this does twice as much, because it takes long to reach its position.
local LONG_LIST = 100000

local function erase_dropped(after)
  local ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, '(' .. after, '+inf', 'WITHSCORES', 'LIMIT', 0, rest)
  for i = 1, #ids, 2 do
    local entry = call('HGET', endpoint.dropped, ids[i])
    if string.find(entry, contact, 1, true) and read_metadata(DroppedList.metadata_of(entry)).contact == contact then
      Dropped.delete(endpoint, ids[i])
      dropped, rest = dropped + 1, rest - DELETION_COST
    end
    rest = rest - 1
    if rest <= 0 then return ids[i + 1] end
  end
end

-- Replaces an event by a tombstone with the same number, times, type and id.
local function bury(list, position, event)
  release_body(endpoint.workspace.partition, event.body_id)
  local tombstone =
    make_metadata(event.seq, event.at_ms, 0, event.resent, ABSENT, event.event_type, event.id, ABSENT, NO_SHARED_BODY, '')
  EventList.replace(list, position, tombstone, '')
end

-- Makes sure that no worker sends erased events that it has read. A lane does not wait to retry one.
local function interrupt(lane, is_head_erased)
  lane.changed = true
  -- A worker that has attempted the head can still commit its outcome, also if its lease has ended.
  if lane.state == LEASED or lane.state == LEASED_BEFORE_ERASURE then
    lane.state = LEASED_BEFORE_ERASURE
    return
  end
  end_lease(lane)
  if is_head_erased and lane.attempt ~= NO_ATTEMPT and lane.state == WAITING and lane.due_ms > now then make_ready(lane) end
end

-- Erases the events of a list of a lane. Returns the number of the last one that was examined if the step has to end.
local function erase_from_list(lane, list, after)
  local count = math.floor(EventList.count(list))
  local first = seek(list, 0, count, after + 1)
  local scale = count > LONG_LIST and 2 or 1
  local elements = first < count and read_events(lane, list, first, count, rest * scale) or {}
  local waiting_before, is_head_erased, last = waiting, false, nil
  for index = 0, math.ceil(EventList.count_in(elements)) - 1 do
    local metadata = EventList.event_in(elements, index)
    local event = string.find(metadata, contact, 1, true) and read_metadata(metadata)
    if event and event.contact == contact then
      local position = first + index
      bury(list, position, event)
      rest = rest - math.max(REPLACEMENT_COST, seek_cost(position, count)) / scale
      if list == lane.queue and position >= lane.kept_events then
        waiting, lane.waiting_bytes = waiting + 1, math.max(0, lane.waiting_bytes - event.bytes)
        is_head_erased = is_head_erased or position == lane.kept_events
      else
        payloads = payloads + 1
      end
    end
    rest, last = rest - 1 / scale, metadata
    if rest <= 0 then break end
  end
  if waiting > waiting_before then interrupt(lane, is_head_erased) end
  local is_step_over = first + EventList.count_in(elements) < count or seeking.bytes >= seeking.BYTES_PER_READ
  rest = last and is_step_over and 0 or math.ceil(rest)
  return rest <= 0 and seq_of(last) or nil
end

-- The lanes are in the order of their generations. A contact's events in a newer one have higher numbers than all in its older
-- lanes, also while they are moved.
local function erase_events(after)
  for _, lane in ipairs(endpoint.lanes) do
    for _, list in ipairs({lane.kept, lane.queue}) do
      local last_seq = erase_from_list(lane, list, after)
      if last_seq then return last_seq end
    end
  end
end

-- Whether the batch whose first row is at this position may have had the contact. Only a delivered batch has rows for its
-- other events. They follow the first, with those of skipped events in between.
local function may_have_contact(list, position, first_row)
  if list ~= endpoint.log or is_failure(first_row) then return true end
  local unseen = string.match(first_row, ROW_BATCH_EVENTS) - 1
  while unseen > 0 do
    local following = call('LRANGE', list, position + 1, position + unseen)
    if #following == 0 then return true end
    for _, row in ipairs(following) do
      if shares_request(row) then
        if contact_of(row) == logged_contact then return true end
        unseen = unseen - 1
      end
    end
    position = position + #following
  end
  return false
end

-- Erases the rows of a list from a position on, and the responses to batches that may quote an event of the contact.
-- Returns the position at which the step has to end.
local function erase_rows(list, first)
  local elements = rest > 0 and call('LRANGE', list, first, first + rest - 1) or {}
  for i = 1, #elements do
    local row, erased = elements[i], nil
    if PackedSummary.is_packed(row) then
      erased = PackedSummary.without(row, logged_contact)
    elseif contact_of(row) == logged_contact then
      erased = without_contact(row)
    elseif shares_request(row) and summary_of(row) ~= row and may_have_contact(list, first + i - 1, row) then
      call('LSET', list, first + i - 1, summary_of(row))
    end
    if erased then
      call('LSET', list, first + i - 1, erased)
      rows = rows + 1
    end
  end
  rest = rest - #elements
  return rest <= 0 and first + #elements or nil
end

local function erase_recent_rows(after)
  OldRows.move(endpoint)
  local last_attempt = call('HGET', endpoint.key, 'last_attempt')
  if last_attempt and contact_of(last_attempt) == logged_contact then
    call('HSET', endpoint.key, 'last_attempt', without_contact(last_attempt))
  elseif last_attempt and shares_request(last_attempt) then
    call('HSET', endpoint.key, 'last_attempt', summary_of(last_attempt))
  end
  local removed = tonumber(call('HGET', endpoint.key, 'log_removed') or 0)
  local last = erase_rows(endpoint.log, math.max(0, after - removed))
  return last and removed + last
end

local function erase_old_rows(list, after)
  local last = erase_rows(list, OldRows.count_rows_before(list, after + 1))
  return last and OldRows.row_number(call('LINDEX', list, last - 1))
end

-- Events can move from one place to another between two steps. Those that were dropped since the first search are found in
-- the second, resent ones at the end of their lane, and rows in the lists of old rows.
local PARTS = {
  erase_dropped,
  erase_events,
  erase_dropped,
  erase_recent_rows,
  function(after) return erase_old_rows(endpoint.log_failures, after) end,
  function(after) return erase_old_rows(endpoint.log_summaries, after) end,
}

local part, after = args.part, args.after
while PARTS[part] and rest > 0 do
  local last = PARTS[part](after)
  if last then after = last else part, after = part + 1, 0 end
end
save()
return erasure_reply{
  has_more = PARTS[part] ~= nil, part = part, after = after, waiting_events = waiting, payloads = payloads,
  dropped_events = dropped, attempts = rows,
}
