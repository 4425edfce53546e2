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
--@include frame
local endpoint = endpoints[1]
if not exists(endpoint) then return 0 end
local version = tonumber(call('HGET', endpoint.key, 'replay_version') or 0)
if version + 1 ~= tonumber(ARGV[4]) then return 0 end
call('HSET', endpoint.key, 'replay', ARGV[5], 'replay_version', ARGV[4])
call(ARGV[6] == '1' and 'SADD' or 'SREM', endpoint.workspace.partition.replaying, endpoint_path(endpoint))
return 1
