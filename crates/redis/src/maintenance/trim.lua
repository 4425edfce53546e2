-- Enforces an endpoint's limits on events and bytes. One bounded step.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  the maximum number of events to drop
-- ARGV[6]  optional: the call was sent before the reply to an append, and does nothing unless that has asked for it
-- Returns {result, events dropped for their number, events dropped for their bytes, freed bytes, names of emptied lanes,
--         names of lanes that became ready, events deleted from the dropped list}. The result is `done`, `more` (call
--         again) or `changed` (read the lane generations and call again).
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include limits
local endpoint = endpoints[1]
local is_asked_for = call('HDEL', endpoint.key, 'needs_trim') == 1 or not ARGV[6]
if not is_asked_for or not exists(endpoint) then return {'done', 0, 0, 0, {}, {}, 0} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', 0, 0, 0, {}, {}, 0} end
return reduce_backlog(endpoint, tonumber(ARGV[5]), policy.backlog_events, policy.backlog_bytes)
