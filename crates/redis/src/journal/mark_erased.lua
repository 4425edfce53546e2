-- Records an erasure for the archive.
--
-- ARGV[4]  the JSON of `Erased`
-- Returns its time, or 0 if too many wait.
--
--@flags allow-oom
--@keys partition key erasures
--@keys workspace key
--@include erasures
--@constants ERASURES_BYTES_MAX
local workspace = workspaces[1]
if call('HSTRLEN', workspace.partition.erasures, workspace_id(workspace)) >= ERASURES_BYTES_MAX then return 0 end
return mark_erased(workspace, ARGV[4])
