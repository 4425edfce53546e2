-- Deletes what a deleted endpoint has left behind. One bounded step.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses purging
--@keys workspace key
--@keys endpoint key log log_failures log_summaries failures dropped dropped_bodies dropped_by_number dropped_by_time drops resent
--@keys lane queue kept
--@include lanes/queue dropped/dropped_list
local endpoint, rest = endpoints[1], args.limit
-- Another process may have finished the purge, and the id may be in use again.
if exists(endpoint) then return purge_reply{} end
endpoint.shares_bodies = args.shares_bodies and 1 or 0

-- Releases the bodies of a list's events, as many as the maximum allows.
local function release_bodies(list)
  local count = math.min(rest, EventList.count(list))
  if count > 0 then delete_oldest(endpoint, list, count) end
  rest = rest - count
end

for _, lane in ipairs(endpoint.lanes) do
  call('ZREM', endpoint.workspace.partition.due_healthy, lane_name(lane))
  call('ZREM', endpoint.workspace.partition.due_suspect, lane_name(lane))
  if endpoint.shares_bodies == 1 then
    release_bodies(lane.queue)
    release_bodies(lane.kept)
  end
  if rest > 0 then call('UNLINK', lane.queue, lane.kept) end
end
while endpoint.shares_bodies == 1 and rest > 0 do
  local id = call('ZRANGE', endpoint.dropped_by_number, 0, 0)[1]
  if not id then break end
  local metadata = DroppedList.metadata_of(call('HGET', endpoint.dropped, id))
  release_body(endpoint.workspace.partition, read_metadata(metadata).body_id)
  call('HDEL', endpoint.dropped, id)
  call('ZREM', endpoint.dropped_by_number, id)
  rest = rest - 1
end
if rest == 0 then return purge_reply{has_more = true} end
call('UNLINK', endpoint.log, endpoint.log_failures, endpoint.log_summaries, endpoint.failures, endpoint.dropped,
  endpoint.dropped_bodies, endpoint.dropped_by_number, endpoint.dropped_by_time, endpoint.drops, endpoint.resent)
call('HDEL', endpoint.workspace.partition.purging, endpoint_path(endpoint))
return purge_reply{}
