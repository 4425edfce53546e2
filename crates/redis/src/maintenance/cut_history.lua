-- Deletes the older half of an endpoint's history, by the rules of `memory_pressure::history`.
--
--@flags allow-oom
--@keys partition key bodies body_uses
--@keys workspace key
--@keys endpoint key log log_failures log_summaries drops dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include memory_pressure/footprint logs/old_rows scripts/all_lanes
local endpoint = endpoints[1]

-- Returns how many rows were deleted.
local function cut_deliveries()
  local spare_recent = math.max(0, call('LLEN', endpoint.log) - ROWS_FLOOR)
  local summaries = call('LLEN', endpoint.log_summaries)
  local kept = math.floor((spare_recent + summaries) / 2)
  local kept_recent = math.min(kept, spare_recent)
  OldRows.keep_newest(endpoint.log_summaries, kept - kept_recent)
  return summaries - (kept - kept_recent) + #OldRows.take_oldest_rows(endpoint, spare_recent - kept_recent)
end

-- Returns how many rows were deleted.
local function cut_failures(list)
  local count = call('LLEN', list)
  if count <= ROWS_FLOOR then return 0 end
  local kept = math.max(ROWS_FLOOR, math.floor(count / 2))
  OldRows.keep_newest(list, kept)
  return count - kept
end

-- Deletes the older half of the payloads that the log shows for a lane, and returns their number. Payloads beyond
-- `policy.log_payloads` are deleted too. They are not counted, because the log does not show them.
local function cut_payloads(lane)
  local aside, in_queue = EventList.count(lane.kept), is_complete(lane) and lane.kept_events or 0
  local visible = math.min(aside + in_queue, policy.log_payloads)
  local excess = aside + in_queue - math.floor(visible / 2)
  if excess > 0 and aside > 0 then delete_oldest(endpoint, lane.kept, math.min(excess, aside)) end
  if excess > aside then
    delete_oldest(endpoint, lane.queue, excess - aside)
    lane.kept_events, lane.changed = lane.kept_events - (excess - aside), true
  end
  return math.ceil(visible / 2)
end

OldRows.move(endpoint)
local before, payloads = Footprint.of(endpoint), 0
local rows
if args.cuts_failures then
  rows = cut_failures(endpoint.log_failures) + cut_failures(endpoint.drops)
elseif args.only_summaries then
  rows = call('LLEN', endpoint.log_summaries)
  call('UNLINK', endpoint.log_summaries)
else
  rows = cut_deliveries()
  for _, lane in ipairs(endpoint.lanes) do payloads = payloads + cut_payloads(lane) end
end
if rows + payloads > 0 then call('HSET', endpoint.key, 'history_cut_ms', now_text) end
save()
return history_cut_reply{rows = rows, payloads = payloads, before = before, left = Footprint.of(endpoint)}
