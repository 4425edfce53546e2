-- Evicts what a borrower has borrowed although its hash is deleted or unreadable, and measures the rest. One bounded step.
--
-- The lists say how many events there are, and samples how large. Only the hash knew where the kept payloads of a queue end
-- and what is leased. So each queue is taken to have as many as it can, and its newest events go.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
-- The frame is loaded below, without its records.
local frame = context.frame
context.frame = '' -- luacheck: ignore 122
--@include borrowed_memory dropped
load_frame(frame, function() return {} end)
local endpoint, partition = endpoints[1], partitions[1]
local freed_bytes, dropped, deleted = 0, 0, 0
-- It may have been deleted in the usual way.
if call('HEXISTS', partition.borrowers, endpoint_path(endpoint)) == 0 then return unreadable_reply{left = borrower_reply{}} end

for _, lane in ipairs(endpoint.lanes) do
  local events = math.floor((size_of('LLEN', lane.queue) or 0) / 2)
  lane.kept_events = math.min(events, KEPT_MAX)
  lane.waiting_events = events - lane.kept_events
end
local limited = limited_lanes(endpoint)
local each_waiting = low_average_bytes((sum_backlog(limited)), function(index) return waiting_at(limited, index) end)
for _, lane in ipairs(limited) do lane.waiting_bytes = each_waiting * lane.waiting_events end
local list = {events = size_of('ZCARD', endpoint.dropped_by_number) or 0}
local each_dropped = low_average_bytes(list.events, function(index) return dropped_at(endpoint, index) end)
endpoint.dropped_list, list.bytes = list, each_dropped * list.events

local function free(metadata)
  local event = read_metadata(metadata)
  release_body(partition, event.body_id)
  freed_bytes = freed_bytes + event.bytes
end

local function delete_first_dropped()
  local id = call('ZRANGE', endpoint.dropped_by_number, 0, 0)[1]
  local entry = call('HGET', endpoint.dropped, id)
  if entry then free(metadata_of_dropped(entry)) end
  deleted, list.events = deleted + call('HDEL', endpoint.dropped, id), list.events - 1
  list.bytes = each_dropped * list.events
  unlist_dropped(endpoint, id)
end

local function drop_from_longest_lane()
  local longest = limited[1]
  for _, lane in ipairs(limited) do
    if lane.waiting_events > longest.waiting_events then longest = lane end
  end
  free(call('RPOP', longest.queue, 2)[2])
  dropped, longest.waiting_events = dropped + 1, longest.waiting_events - 1
  longest.waiting_bytes = each_waiting * longest.waiting_events
end

for _ = 1, args.limit do
  if freed_bytes >= args.bytes or not exceeds_plain_limits(endpoint, limited) then break end
  if list.bytes > 0 and stored_bytes(endpoint, limited) > policy.backlog_bytes then
    delete_first_dropped()
  else
    drop_from_longest_lane()
  end
end
-- While events wait, it stays listed, so that a copy of its hash is recounted.
if sum_backlog(limited) + list.events == 0 then call('HDEL', partition.borrowers, endpoint_path(endpoint)) end
return unreadable_reply{
  freed_bytes = freed_bytes, dropped = dropped, deleted = deleted, left = measure_borrower(endpoint, limited),
}
