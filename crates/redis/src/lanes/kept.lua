-- Payloads of delivered and skipped events, which are kept for viewing and resending: the last `log_payloads` of each lane.
-- The older ones may be in the list `kept`.
--@include lanes/queue

-- Calls `visit(metadata, body, lane)` for each kept payload of a lane, newest first, until it returns true.
local function visit_kept(lane, visit)
  local rest = policy.log_payloads
  for _, source in ipairs({{lane.queue, lane.kept_events}, {lane.kept, EventList.count(lane.kept)}}) do
    local list, available = source[1], source[2]
    local count = math.min(rest, available)
    local elements = count > 0 and EventList.read(list, available - count, count) or {}
    for position = EventList.count_in(elements) - 1, 0, -1 do
      local metadata, body = EventList.event_in(elements, position)
      if visit(metadata, body, lane) then return end
    end
    rest = rest - count
  end
end

-- Returns the metadata of a kept payload of a lane, or nil; the newest has the age 0. On request, also returns its body.
local function kept_metadata(lane, age, with_body)
  if age >= policy.log_payloads then return nil end
  local list, index = lane.queue, lane.kept_events - 1 - age
  if index < 0 then list, index = lane.kept, EventList.count(lane.kept) + index end
  if index < 0 then return nil end
  return EventList.metadata(list, index), with_body and EventList.body(list, index)
end

-- Deletes the oldest payloads of a complete lane beyond `count`. The list `kept` has `aside` of them.
local function keep_newest_payloads(lane, aside, count)
  local surplus = aside + lane.kept_events - count
  if surplus > 0 and aside > 0 then delete_oldest(lane.endpoint, lane.kept, math.min(surplus, aside)) end
  if surplus > aside then
    delete_oldest(lane.endpoint, lane.queue, surplus - aside)
    lane.kept_events, lane.changed = count, true
  end
end

-- Finds the kept payload of an event. If there are several, returns the one with the highest number. Returns its metadata
-- and body, or nil.
local function find_kept(endpoint, id)
  local metadata, body, highest = nil, nil, 0
  for _, lane in ipairs(endpoint.lanes) do
    visit_kept(lane, function(found, found_body)
      if not string.find(found, id, 1, true) then return false end
      local event = read_metadata(found)
      if event.id ~= id or is_erased(event) then return false end
      if event.seq > highest then metadata, body, highest = found, found_body, event.seq end
      return true
    end)
  end
  return metadata, body
end
