-- Stores the record of a replay.
--
--@flags allow-oom
--@keys partition key replaying
--@keys workspace key
--@keys endpoint key
--@include replays/replay
local endpoint = endpoints[1]
if not exists(endpoint) or not is_next_replay(endpoint, args.replay) then return false end
save_replay(endpoint, args.replay)
return true
