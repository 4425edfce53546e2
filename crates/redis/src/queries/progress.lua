-- Reads how the backlog of an endpoint has changed lately.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key drops
--@keys lane queue
--@include lanes/queue spill/spill scripts/all_lanes
--@records drop
local endpoint = endpoints[1]
local longest_lane, newest_ms = 0, 0
for _, lane in ipairs(endpoint.lanes) do
  longest_lane = math.max(longest_lane, lane.waiting_events)
  local newest = lane.waiting_events > 0 and waiting_metadata(lane, lane.waiting_events - 1)
  if newest then newest_ms = math.max(newest_ms, read_metadata(newest).at_ms) end
end
local spilled = Spill.events(endpoint)
if spilled > 0 then
  local generations = Generations.of(endpoint)
  longest_lane = longest_lane + math.floor(spilled / generations[#generations].lanes)
  newest_ms = math.max(newest_ms, tonumber(call('HGET', endpoint.key, 'spilled_newest_ms')) or 0)
end
local last_drop = call('LINDEX', endpoint.drops, -1)
local drop = last_drop and read_drop(last_drop)
return progress_reply{
  readings = call('HGET', endpoint.key, 'readings'),
  now_ms = now_text, last_seq = endpoint.last_seq, waiting = Spill.waiting(endpoint), longest_lane = longest_lane,
  newest_ms = newest_ms, limit_drop_ms = drop and string.find(drop.reason, '^backlog_') and drop.dropped_ms or 0,
}
