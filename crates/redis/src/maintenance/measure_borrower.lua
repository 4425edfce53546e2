-- Measures the backlog of a borrower. Within the plain limits, the endpoint stops being one.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
--@include borrowed_memory dropped all_lanes
local endpoint = endpoints[1]
local borrowers, path = endpoint.workspace.partition.borrowers, endpoint_path(endpoint)

local measured, measured_text = last_measured(endpoint)
if not measured then return borrower_reply{} end

-- The hash may be a copy from a backup. Its counts would hide the backlog from eviction, or make it look larger. An append or
-- a claim may have corrected the events of a lane already, but not their bytes.
local is_older = endpoint.last_seq < measured.last_seq
local is_copy = is_older or measured.is_unreadable == 1
local is_corrected = is_dropped_readable(endpoint) and repair_dropped(endpoint, is_copy)
for _, lane in ipairs(endpoint.lanes) do
  if (size_of('LLEN', lane.queue) or 0) > 0 and (is_copy or not is_complete(lane)) then
    local counted, before = lane.waiting_bytes, measured.lanes[lane.id]
    -- A recount takes skipped events for waiting ones, so a lane of the right length gets one only if it hides waiting ones.
    if not is_complete(lane) or is_older and before and lane.kept_events > before.kept_events then recount(lane) end
    lane.waiting_bytes, lane.changed, is_corrected = bytes_as_measured(measured, lane, counted), true, true
  end
end
if is_corrected then
  set_bounds(endpoint, endpoint.lanes)
  request_visit(endpoint)
  save()
end

local limited = limited_lanes(endpoint)
if not exceeds_plain_limits(endpoint, limited) then
  call('HDEL', endpoint.key, 'borrows')
  call('HDEL', borrowers, path)
  return borrower_reply{}
end
call('HSETNX', endpoint.key, 'borrows', '1')
local record = borrower_record(endpoint, stored_generations(endpoint))
if record ~= measured_text then call('HSET', borrowers, path, record) end
return measure_borrower(endpoint, limited)
