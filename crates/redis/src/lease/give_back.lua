-- Gives back lanes whose attempts were not started.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key
--@keys lane
--@include lanes/lane_state
for i, lane in ipairs(lanes) do
  if exists(lane.endpoint) and token_of(lane.attempt) == args.tokens[i] then
    end_lease(lane)
    set_state(lane, READY, now)
  end
end
save()
