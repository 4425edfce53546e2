-- Moves the end of a lease. `LeaseStore::renew` has the rules.
--
-- ARGV[4]  the record `attempt` of the lease
-- ARGV[5]  how long it lasts from now, in ms
-- Returns 1 if it was moved, or else 0.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key
--@keys lane
--@include frame lane_state time
local lane = lanes[1]
if not exists(lane.endpoint) or lane.attempt ~= ARGV[4] or not is_leased(lane) then return 0 end
set_state(lane, lane.state, now + tonumber(ARGV[5]))
save()
return 1
