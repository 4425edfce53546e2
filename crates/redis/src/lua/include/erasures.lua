-- Erasures that the archive does not have yet. The hash `erasures` has a line for each, by workspace: its time and the JSON
-- of `Erased`. The field `erased_ms` of the workspace's hash is the time of the last one.
--@include frame

-- Returns the time of the erasure.
local function mark_erased(workspace, subject)
  local at_ms = decimal(math.max(now, (tonumber(call('HGET', workspace.key, 'erased_ms')) or 0) + 1))
  local erasures, id = workspace.partition.erasures, workspace_id(workspace)
  call('HSET', erasures, id, (call('HGET', erasures, id) or '') .. at_ms .. ' ' .. subject .. '\n')
  call('HSET', workspace.key, 'erased_ms', at_ms)
  return at_ms
end

-- No erasure is recorded while the archive is off, so what is left of a journal would carry erased data into the next one.
local function delete_unused_journal(partition)
  if policy.archives == 0 then redis.call('UNLINK', partition.journal) end
end
