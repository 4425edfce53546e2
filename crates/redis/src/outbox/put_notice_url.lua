-- Sets or removes a URL that gets the notices of a workspace.
--
--@keys partition key workspaces
--@keys workspace key
--@keys endpoint key
--@include scripts/frame
--@constants RECIPIENTS_PREFIX
local workspace, field = workspaces[1], RECIPIENTS_PREFIX .. args.channel
if not call('ZSCORE', workspace.partition.workspaces, workspace_id(workspace)) then return false end
if args.url then call('HSET', workspace.key, field, args.url) else call('HDEL', workspace.key, field) end
return true
