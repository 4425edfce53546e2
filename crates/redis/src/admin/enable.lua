-- Enables a disabled endpoint. On request, it first drops all events that wait, in bounded steps.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  `1` to drop the waiting events
-- ARGV[6]  the maximum number of events to drop
-- ARGV[7]  the number of the last event to drop, from the first step; empty in the first step
-- Returns {result, events dropped, number of the last event to drop, names of lanes that became ready}. The result is
--         `done`, `same` (it is enabled already), `missing`, `more` (call again) or `changed` (read the lane generations
--         and call again).
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled journal visits
--@keys workspace key failures
--@keys endpoint key failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped endpoint_state release backlog
local endpoint, discards, limit, last_seq = endpoints[1], ARGV[5] == '1', tonumber(ARGV[6]), tonumber(ARGV[7])
if not exists(endpoint) then return {'missing', 0, 0, {}} end
if endpoint.is_enabled == 1 then return {'same', 0, 0, {}} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', 0, 0, {}} end
last_seq = last_seq or endpoint.last_seq

local dropped = 0
if discards then
  local function has_waited(event) return event.seq <= last_seq end
  local function has_no_lease(lane) return not is_leased(lane) end
  dropped = drop_oldest(endpoint, limit, 'discarded', true, has_waited, has_no_lease)
end
if dropped == limit then
  save_and_release()
  return {'more', dropped, last_seq, ready_lanes}
end
enable(endpoint, 'manual')
release_lanes(endpoint, true)
save()
return {'done', dropped, last_seq, ready_lanes}
