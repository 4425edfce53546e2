-- Erasures that the archive does not have yet. The hash `erasures` has a line for each, by workspace: its time and the JSON
-- of `Erased`. The field `erased_ms` of the workspace's hash is the time of the last one.
--@include scripts/frame

-- Whether an archive can have records of a partition, even one that is off. These fields are never removed. An empty store
-- that has taken an archive over has only the gap.
local function may_be_archived(partition)
  if policy.archives == 1 then return true end
  return call('HEXISTS', partition.key, 'journal_bytes') == 1 or call('HEXISTS', partition.key, 'journal_last_gap') == 1
end

local function mark_erased(workspace, subject)
  local at_ms = decimal(math.max(now, (tonumber(call('HGET', workspace.key, 'erased_ms')) or 0) + 1))
  local erasures, id = workspace.partition.erasures, workspace_id(workspace)
  call('HSET', erasures, id, (call('HGET', erasures, id) or '') .. at_ms .. ' ' .. subject .. '\n')
  call('HSET', workspace.key, 'erased_ms', at_ms)
end
