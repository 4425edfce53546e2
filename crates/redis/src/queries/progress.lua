-- Reads how the backlog of an endpoint has changed lately.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key drops
--@keys lane
--@include lanes/queue scripts/all_lanes
--@records readings drop
--@constants PROGRESS_AFTER_MS
local endpoint = endpoints[1]
local readings = read_readings(call('HGET', endpoint.key, 'readings'))
local waiting, longest_lane = sum_backlog(endpoint.lanes), 0
for _, lane in ipairs(endpoint.lanes) do longest_lane = math.max(longest_lane, lane.waiting_events) end
local last_drop = call('LINDEX', endpoint.drops, -1)
local drop = last_drop and read_drop(last_drop)
return progress_reply{
  is_full = drop and drop.dropped_ms > math.max(readings.older_ms, now - PROGRESS_AFTER_MS)
    and string.find(drop.reason, '^backlog_') ~= nil,
  earlier_ms = readings.older_ms, earlier_seq = readings.older_seq, earlier_waiting = readings.older_waiting,
  now_ms = now_text, last_seq = endpoint.last_seq, waiting = waiting, longest_lane = longest_lane,
}
