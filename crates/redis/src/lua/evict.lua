-- Evicts the backlog of an inactive endpoint under memory pressure. One bounded step.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  the maximum number of events to drop
-- ARGV[6]  the number of bytes to free
-- Returns the same as `trim`.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include limits
local endpoint = endpoints[1]
if not exists(endpoint) or not is_inactive(endpoint) then return {'done', 0, 0, 0, {}, {}, 0} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', 0, 0, 0, {}, {}, 0} end
local events = sum_backlog(endpoint.lanes)
return reduce_backlog(endpoint, tonumber(ARGV[5]), events, stored_bytes(endpoint) - tonumber(ARGV[6]))
