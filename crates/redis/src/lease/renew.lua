-- Moves the end of a lease. `LeaseStore::renew` has the rules.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key
--@keys lane
--@include scripts/frame lanes/lane_state scripts/time
local lane = lanes[1]
if not exists(lane.endpoint) or lane.attempt ~= args.attempt or not is_leased(lane) then return false end
set_state(lane, lane.state, now + args.duration_ms)
save()
return true
