-- Sets the record of a workspace, together with its new routing.
--
-- ARGV[4]  the routing version that the caller has read
-- ARGV[5]  the new version
-- ARGV[6]  the new routing
-- ARGV[7]  the record
-- ARGV[8]  the plan
-- ARGV[9]  `1` if the plan includes webhooks again
-- ARGV[10] the rate for endpoints without their own, as the record `rate`, or empty
-- ARGV[11] the record `retention`
-- Returns `done`, `apply` if the change has to be applied to each endpoint, or `changed` if the routing has changed: read it
--         again.
--
--@keys partition key releasing workspaces visits
--@keys workspace key configs
--@keys endpoint key
--@include frame routing visits
--@constants FIRST_ROUTING_VERSION
local read_version, routing_version, routing = ARGV[4], ARGV[5], ARGV[6]
local record, plan, is_resumed, rate, retention = ARGV[7], ARGV[8], ARGV[9] == '1', ARGV[10], ARGV[11]
local workspace = workspaces[1]
local fields = call('HMGET', workspace.key, 'routing_version', 'plan', 'enabled', 'disabled', 'rate', 'retention')
if (fields[1] or FIRST_ROUTING_VERSION) ~= read_version then return 'changed' end
local previous_plan = fields[2] or ''
if previous_plan ~= plan then
  for i, status in ipairs({'enabled', 'disabled'}) do
    local count = tonumber(fields[2 + i] or 0)
    call('HINCRBY', workspace.partition.key, status .. ':' .. previous_plan, 0 - count)
    call('HINCRBY', workspace.partition.key, status .. ':' .. plan, count)
  end
end
call('HSET', workspace.key, 'record', record, 'plan', plan, 'rate', rate, 'retention', retention)
replace_routing(workspace.key, routing_version, routing)
list_workspace(workspace.partition, workspace_id(workspace))
if previous_plan ~= plan or retention ~= fields[6] then
  for _, id in ipairs(call('HKEYS', workspace.configs)) do
    call('ZADD', workspace.partition.visits, 'LT', now_text, workspace_id(workspace) .. '/' .. id)
  end
end
if not is_resumed and rate == (fields[5] or '') then return 'done' end
local ids = call('HKEYS', workspace.configs)
for i = 1, #ids do call('SADD', workspace.partition.releasing, workspace_id(workspace) .. '/' .. ids[i]) end
return 'apply'
