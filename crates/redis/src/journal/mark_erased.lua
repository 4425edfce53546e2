-- Records an erasure for the archive.
--
--@flags allow-oom
--@keys partition key erasures workspaces
--@keys workspace key
--@include journal/erasures admin/token_generation
--@constants ERASURES_BYTES_MAX ERASURES_REFUSED_MS_MAX ERASED_WORKSPACE FIRST_ROUTING_VERSION
local workspace = workspaces[1]
local partition, id = workspace.partition, workspace_id(workspace)
if not may_be_archived(partition) then return MARK_UNNEEDED end

local is_off = policy.archives == 0
local is_deletion = args.subject == ERASED_WORKSPACE
local routing_version = call('HGET', workspace.key, 'routing_version') or FIRST_ROUTING_VERSION
if is_deletion and is_off and call('HGET', workspace.key, 'deleted_version') == routing_version then return MARK_UNNEEDED end

-- Whether the archive seems to stay off, or the workspace's history in it is erased anyway. It records when the first
-- erasure was refused while the archive was off.
local function may_erase_history()
  local oldest_ms, oldest_subject = string.match(call('HGET', partition.erasures, id), '^(%d+) ([^\n]*)')
  local refused_ms = tonumber(call('HGET', workspace.key, 'erasure_refused_ms')) or 0
  if refused_ms < tonumber(oldest_ms) then
    refused_ms = now
    call('HSET', workspace.key, 'erasure_refused_ms', decimal(now))
  end
  return now - refused_ms >= ERASURES_REFUSED_MS_MAX or oldest_subject == ERASED_WORKSPACE
end

local result = MARK_RECORDED
if call('HSTRLEN', partition.erasures, id) < ERASURES_BYTES_MAX then
  mark_erased(workspace, args.subject)
elseif is_off and may_erase_history() then
  call('HDEL', partition.erasures, id)
  mark_erased(workspace, ERASED_WORKSPACE)
  result = MARK_WIDENED
else
  if not is_off then call('HDEL', workspace.key, 'erasure_refused_ms') end
  return MARK_REFUSED
end
if is_deletion then
  raise_token_generation(workspace.key, partition.key)
  if not call('ZSCORE', partition.workspaces, id) then call('HSET', workspace.key, 'deleted_version', routing_version) end
end
return result
