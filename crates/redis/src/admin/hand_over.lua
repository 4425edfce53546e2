-- Removes the events that another sender has delivered, and then enables the endpoint. One bounded step; `HandoverRequest` has
-- the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled visits
--@keys workspace key failures
--@keys endpoint key failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped endpoint_state release backlog all_lanes
--@constants DROP_SEQ
local endpoint, last_seq, limit = endpoints[1], args.last_seq, args.limit
if endpoint.is_enabled == 1 then return handover_reply{result = HANDOVER_NOT_DISABLED} end
if discard_of(endpoint) then return handover_reply{result = HANDOVER_NOT_DISABLED} end
for _, lane in ipairs(endpoint.lanes) do
  if is_leased(lane) then return handover_reply{result = HANDOVER_LEASED} end
end

local dropped_ids = call('ZRANGEBYSCORE', endpoint.dropped_by_number, '-inf', decimal(last_seq), 'LIMIT', 0, limit + 1)
local removed = math.min(limit, #dropped_ids)
for i = 1, removed do delete_dropped(endpoint, dropped_ids[i]) end
local list = dropped_list(endpoint)
if list.gone > 0 and list.gone_seq <= last_seq then
  list.gone, list.gone_seq = 0, 0
  save_dropped_list(endpoint)
  call('HDEL', endpoint.key, 'loss')
end

local function was_delivered(event) return event.seq <= last_seq end
local function is_any_lane() return true end
local function delete(lane, is_head) release_body(endpoint.workspace.partition, remove_event(lane, is_head).body_id) end
removed = removed + remove_oldest(endpoint.lanes, limit - removed, was_delivered, is_any_lane, delete)

local is_unfinished = #dropped_ids > limit
for _, lane in ipairs(endpoint.lanes) do
  local first = first_droppable(lane, is_any_lane)
  is_unfinished = is_unfinished or first and was_delivered(first)
end
if is_unfinished then
  end_recovery(endpoint)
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
enable(endpoint, 'manual')
release_lanes(endpoint, true)
save()
return handover_reply{result = HANDOVER_DONE, removed = removed}
