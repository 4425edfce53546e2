-- Removes the events that another sender has delivered, and then enables the endpoint. One bounded step; `HandoverRequest` has
-- the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled visits spilled
--@keys workspace key failures
--@keys endpoint key failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/dropped health/endpoint_state lanes/release lanes/backlog lanes/seek scripts/all_lanes
--@constants DROP_SEQ METADATA_BYTES_AND_RESENT
local endpoint, last_seq, limit = endpoints[1], args.last_seq, args.limit
if endpoint.is_enabled == 1 then return handover_reply{result = HANDOVER_NOT_DISABLED} end
if discard_of(endpoint) then return handover_reply{result = HANDOVER_NOT_DISABLED} end
for _, lane in ipairs(endpoint.lanes) do
  if is_leased(lane) then return handover_reply{result = HANDOVER_LEASED} end
end

local dropped_ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, '-inf', decimal(last_seq), 'LIMIT', 0, limit + 1)
local removed = math.min(limit, #dropped_ids)
for i = 1, removed do Dropped.delete(endpoint, dropped_ids[i]) end
local list = DroppedList.of(endpoint)
if list.gone > 0 and list.gone_seq <= last_seq then
  list.gone, list.gone_seq = 0, 0
  DroppedList.save(endpoint)
  call('HDEL', endpoint.key, 'loss')
end

-- The next delivered event of each lane, by its number. Lanes are read ahead and trimmed once, because commands for each event
-- would take too long for one request.
local heads = {}
local function advance(reader)
  reader.metadata = reader.read_next()
  local seq = reader.metadata and seq_of(reader.metadata)
  if seq and seq <= last_seq then heads[seq] = reader end
end

local function lowest_head()
  local lowest
  for seq in pairs(heads) do lowest = math.min(lowest or seq, seq) end
  return lowest
end

local readers, body_ids = {}, {}
for i, lane in ipairs(endpoint.lanes) do
  readers[i] = {read_next = waiting_from(lane, 0, math.ceil(limit / #endpoint.lanes) + 1), events = 0, bytes = 0}
  advance(readers[i])
end
local next_seq = lowest_head()
while next_seq and removed < limit do
  local reader = heads[next_seq]
  local bytes = string.match(reader.metadata, METADATA_BYTES_AND_RESENT)
  reader.events, reader.bytes = reader.events + 1, reader.bytes + tonumber(bytes)
  if endpoint.shares_bodies == 1 then body_ids[#body_ids + 1] = string.match(reader.metadata, METADATA_BODY_ID) end
  removed, heads[next_seq] = removed + 1, nil
  advance(reader)
  next_seq = heads[next_seq + 1] and next_seq + 1 or lowest_head()
end
for i, reader in ipairs(readers) do
  if reader.events > 0 then Dropped.trim_lane(endpoint.lanes[i], reader.events, reader.bytes) end
end
for _, body_id in ipairs(body_ids) do release_body(endpoint.workspace.partition, body_id) end
if removed > 0 then request_visit(endpoint) end

local is_unfinished = #dropped_ids > limit or next_seq ~= nil
if is_unfinished then
  Health.end_recovery(endpoint)
  save_and_release()
  return handover_reply{result = HANDOVER_MORE, removed = removed}
end

-- The history of drops is in the order of their times, not of their numbers.
local drops, later_drops = call('LRANGE', endpoint.drops, 0, -1), {}
for _, drop in ipairs(drops) do
  if tonumber(string.match(drop, DROP_SEQ)) > last_seq then later_drops[#later_drops + 1] = drop end
end
call('DEL', endpoint.drops)
call_with_all('RPUSH', endpoint.drops, later_drops)
removed = removed + Spill.advance(endpoint, last_seq)
EndpointState.enable(endpoint, 'manual')
release_lanes(endpoint, true)
save()
return handover_reply{result = HANDOVER_DONE, removed = removed}
