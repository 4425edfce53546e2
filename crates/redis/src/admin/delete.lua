-- Deletes endpoints of a workspace, and on request the workspace, together with its new routing. What the endpoints leave
-- behind is purged later, in bounded steps.
--
--@flags allow-oom
--@keys partition key disabled troubled backlogs oldest oldest_enabled paced releasing replaying purging workspaces erasures visits borrowers
--@keys partition spilled
--@keys workspace key configs failures
--@keys endpoint key failures
--@include health/endpoint_state lanes/backlog admin/token_generation append/partial_events admin/stored_routing
--@include admin/external_ids journal/erasures
--@records deleted_endpoint
--@constants PEOPLE_CHANNELS RECIPIENTS_PREFIX ERASED_WORKSPACE
local workspace = workspaces[1]
if not is_routing_unchanged(workspace.key, args.routing) then return delete_reply{has_routing_changed = true} end
if args.is_of_workspace then
  if not call('ZSCORE', workspace.partition.workspaces, workspace_id(workspace)) then return delete_reply{} end
elseif not exists(endpoints[1]) then
  return delete_reply{}
end

-- Returns how many events waited.
local function delete_endpoint(endpoint)
  local partition, path = workspace.partition, endpoint_path(endpoint)
  local waiting = sum_backlog(read_all_lanes(endpoint)) + Spill.events(endpoint)
  EndpointState.clear_failures(endpoint)
  count_endpoint(workspace, endpoint.is_enabled, -1)
  count_inactive_backlog(endpoint, false, 0)
  count_waiting(endpoint, -waiting)
  call('HSET', partition.purging, path, make_deleted_endpoint(endpoint.shares_bodies, Generations.stored(endpoint)))
  call('SREM', partition.releasing, path)
  call('SREM', partition.replaying, path)
  redis.pcall('HDEL', partition.borrowers, path)
  redis.pcall('SREM', partition.spilled, path)
  call('ZREM', partition.disabled, path)
  forget_visits(partition, path)
  call('HDEL', workspace.configs, endpoint_id(endpoint))
  set_external_id(endpoint, '')
  call('DEL', endpoint.key)
  return waiting
end

-- Recipients of notices outlast the last endpoint, because its owner may be replacing it.
local function has_recipients()
  for _, channel in ipairs(PEOPLE_CHANNELS) do
    if call('HEXISTS', workspace.key, RECIPIENTS_PREFIX .. channel) == 1 then return true end
  end
  return false
end

local dropped = 0
for i = 1, #endpoints do
  if exists(endpoints[i]) then dropped = dropped + delete_endpoint(endpoints[i]) end
end
replace_routing(workspace.key, args.routing)
if args.deletes_workspace then
  call('HDEL', workspace.key, 'record', 'plan', 'rate', 'retention')
  for _, channel in ipairs(PEOPLE_CHANNELS) do call('HDEL', workspace.key, RECIPIENTS_PREFIX .. channel) end
  call('HSET', workspace.key, 'deleted_version', args.routing.version)
  raise_token_generation(workspace.key, workspace.partition.key)
  delete_partial_events(workspace)
  if may_be_archived(workspace.partition) then mark_erased(workspace, ERASED_WORKSPACE) end
end
if call('HLEN', workspace.configs) == 0 and call('HEXISTS', workspace.key, 'record') == 0 and not has_recipients() then
  call('ZREM', workspace.partition.workspaces, workspace_id(workspace))
  -- Without its last workspace, the store would look like one that was never used.
  call('HSET', workspace.partition.key, 'had_workspace', 1)
end
save()
return delete_reply{dropped = dropped}
