-- Records an erasure for the archive.
--
--@flags allow-oom
--@keys partition key erasures
--@keys workspace key
--@include erasures
--@constants ERASURES_BYTES_MAX
local workspace = workspaces[1]
if call('HSTRLEN', workspace.partition.erasures, workspace_id(workspace)) >= ERASURES_BYTES_MAX then return nil end
return mark_erased(workspace, args.subject)
