-- Lets lanes wait because of an egress outage. They keep their tokens, with which their waits are extended or ended.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect visits
--@keys workspace key
--@keys endpoint key
--@keys lane
--@records attempt postponement
--@include lanes/lane_state
local waits = {}
for i, lane in ipairs(lanes) do
  local is_holder = exists(lane.endpoint) and token_of(lane.attempt) == args.tokens[i]
  waits[i] = 0
  if is_holder and lane.state ~= HELD and lane.state ~= READY then
    lane.followers = 0
    set_state(lane, WAITING, now + args.wait_ms)
    if args.may_lose_events then
      call('HSET', lane.endpoint.key, 'postponed', make_postponement(now, read_attempt(lane.attempt).seq))
    else
      call('HDEL', lane.endpoint.key, 'postponed')
    end
    waits[i] = 1
  end
end
save()
return waits
