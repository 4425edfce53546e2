-- Gives back a lane whose attempt was not started.
--
-- ARGV[4]  the fencing token of its lease
-- Returns 0.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key
--@keys lane
--@include lane_state
local lane = lanes[1]
if exists(lane.endpoint) and token_of(lane.attempt) == ARGV[4] then
  end_lease(lane)
  set_state(lane, READY, now)
  save()
end
return 0
