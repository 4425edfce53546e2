-- Stores the record of a replay.
--
-- ARGV[4]  its version
-- ARGV[5]  the record
-- ARGV[6]  `1` if the replay is running
-- Returns 1, or 0 if the endpoint does not exist or this is not the next version.
--
--@flags allow-oom
--@keys partition key replaying
--@keys workspace key
--@keys endpoint key
--@include replay
local endpoint = endpoints[1]
if not exists(endpoint) or not is_next_replay(endpoint, ARGV[4]) then return 0 end
save_replay(endpoint, ARGV[4], ARGV[5], ARGV[6])
return 1
