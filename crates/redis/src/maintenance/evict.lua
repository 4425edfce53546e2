-- Evicts the backlog of an endpoint under memory pressure, and warns its owner. One bounded step.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  the maximum number of events to drop
-- ARGV[6]  the number of bytes to free
-- ARGV[7]  `1` if the endpoint may be inactive or behind, `0` if it must be inactive
-- Returns the same as `trim`.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits
--@keys workspace key
--@keys endpoint key log dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include limits behind
--@constants EVICTION_WARNING_PREFIX
local endpoint = endpoints[1]
if not exists(endpoint) then return {'done', 0, 0, 0, {}, {}, 0} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', 0, 0, 0, {}, {}, 0} end
if not (is_inactive(endpoint) or ARGV[7] == '1' and is_behind(endpoint)) then return {'done', 0, 0, 0, {}, {}, 0} end
local list, events = dropped_list(endpoint), sum_backlog(endpoint.lanes)
local gone_before = list.gone
endpoint.is_evicted = true
local reply = reduce_backlog(endpoint, tonumber(ARGV[5]), events, stored_bytes(endpoint) - tonumber(ARGV[6]))
if list.gone > gone_before and may_warn(list.eviction_warned_ms) then
  list.eviction_warned_ms = now
  record_drop_warning(endpoint, EVICTION_WARNING_PREFIX, 'dropped', '')
end
return reply
