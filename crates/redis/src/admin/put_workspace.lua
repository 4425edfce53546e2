-- Sets the record of a workspace, together with its new routing.
--
--@keys partition key releasing workspaces visits
--@keys workspace key configs
--@keys endpoint key
--@include scripts/frame admin/stored_routing maintenance/visits
local workspace = workspaces[1]
if not is_routing_unchanged(workspace.key, args.routing) then return workspace_reply{is_outdated = true} end
if (call('HGET', workspace.key, 'record') or '') ~= args.read_record then return workspace_reply{is_outdated = true} end
local fields = call('HMGET', workspace.key, 'plan', 'enabled', 'disabled', 'rate', 'retention')
local previous_plan, enabled, disabled, previous_rate, previous_retention = unpack(fields, 1, 5)
previous_plan = previous_plan or ''

local function move_count(status, count)
  call('HINCRBY', workspace.partition.key, status .. ':' .. previous_plan, 0 - count)
  call('HINCRBY', workspace.partition.key, status .. ':' .. args.plan, count)
end

if previous_plan ~= args.plan then
  move_count('enabled', tonumber(enabled or 0))
  move_count('disabled', tonumber(disabled or 0))
end
call('HSET', workspace.key, 'record', args.record, 'plan', args.plan, 'rate', args.rate, 'retention', args.retention)
replace_routing(workspace.key, args.routing)
list_workspace(workspace.partition, workspace_id(workspace))
if previous_plan ~= args.plan or args.retention ~= previous_retention then
  for _, id in ipairs(call('HKEYS', workspace.configs)) do
    call('ZADD', workspace.partition.visits, 'LT', now_text, workspace_id(workspace) .. '/' .. id)
  end
end
if not args.regains_webhooks and args.rate == (previous_rate or '') then return workspace_reply{} end
local ids = call('HKEYS', workspace.configs)
for i = 1, #ids do call('SADD', workspace.partition.releasing, workspace_id(workspace) .. '/' .. ids[i]) end
return workspace_reply{concerns_endpoints = true}
