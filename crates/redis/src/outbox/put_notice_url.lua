-- Sets or removes a URL that gets the notices of a workspace.
--
-- ARGV[4]  the channel
-- ARGV[5]  the record, or empty to remove it
-- Returns 1, or 0 if the workspace does not exist.
--
--@keys partition key workspaces
--@keys workspace key
--@keys endpoint key
--@include frame
--@constants NOTICE_URL_PREFIX
local workspace, field = workspaces[1], NOTICE_URL_PREFIX .. ARGV[4]
if not call('ZSCORE', workspace.partition.workspaces, workspace_id(workspace)) then return 0 end
if ARGV[5] == '' then call('HDEL', workspace.key, field) else call('HSET', workspace.key, field, ARGV[5]) end
return 1
