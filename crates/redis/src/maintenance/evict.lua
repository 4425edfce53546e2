-- Evicts the backlog of an endpoint under memory pressure, and warns its owner. One bounded step.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits borrowers spilled
--@keys workspace key
--@keys endpoint key log dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/limits scripts/all_lanes
local endpoint = endpoints[1]
local may_lose = args.only_borrowed or is_inactive(endpoint) or args.is_behind and can_be_behind(endpoint)
if not may_lose then return trim_reply{} end
local list, events = DroppedList.of(endpoint), sum_backlog(endpoint.lanes)
local limited = limited_lanes(endpoint)
local gone_before, bytes_before = list.gone, stored_bytes(endpoint, limited)
local bytes_max = bytes_before - args.bytes
if args.only_borrowed then
  if Spill.begin_if_large(endpoint, limited) then return trim_reply{} end
elseif Spill.protects(endpoint) and (may_send(endpoint) or not args.is_critical) then
  if not args.is_critical and not Spill.has_many_dropped(list) then return trim_reply{} end
  bytes_max = math.max(bytes_max, bytes_before - list.bytes)
end
endpoint.is_evicted = true
local reply = reduce_backlog(endpoint, limited, args.limit, events, bytes_max, args.only_borrowed)
if args.bytes > 0 and stored_bytes(endpoint, limited) == bytes_before then
  -- Relief would wait for events that are not there. Recounting them would be wrong once an operator restores the key.
  for _, lane in ipairs(endpoint.lanes) do
    if not is_complete(lane) then error('a queue has other events than its lane counts; enabling the endpoint recounts them') end
  end
end
if sum_backlog(endpoint.lanes) < events then call('HDEL', endpoint.key, 'readings') end
if list.gone > gone_before and DropWarnings.may_warn(list.eviction_warned_ms) then
  list.eviction_warned_ms = now
  DropWarnings.record(endpoint, 'evicted', 'dropped', '')
end
return reply
