-- When maintenance has to visit an endpoint.
--
-- The sorted set `visits` has each endpoint with the time at which something is due. A visit plans the next one; see
-- `maintain.lua`. Scripts that make something due earlier request a visit. The fast path requests none:
-- `due_visits.lua` finds the healthy lanes that stay busy.
--
-- The field `visits_planned_for` of the partition's hash has the limits with which all endpoints were visited.
--@include scripts/time scripts/policy scripts/names
--@records retention

-- A damaged set must not fail a delivery. Maintenance reports it.
local function request_visit(endpoint, at_ms)
  if endpoint.is_visit_requested then return end
  endpoint.is_visit_requested = not at_ms
  local path = endpoint_path(endpoint)
  redis.pcall('ZADD', endpoint.workspace.partition.visits, 'LT', at_ms and decimal(at_ms) or now_text, path)
end

-- Removes an endpoint that was deleted from all that its visits have written.
local function forget_visits(partition, path)
  for _, set in ipairs({partition.visits, partition.backlogs, partition.oldest, partition.oldest_enabled}) do
    call('ZREM', set, path)
  end
  call('SREM', partition.paced, path)
  redis.pcall('SREM', partition.troubled, path)
end

-- The limits from which the times of visits follow, and the version of what a visit writes. The text is stored, and each change
-- of it has all endpoints visited.
local function planned_limits()
  return policy.backlog_age_ms .. ' ' .. policy.dropped_retention_ms .. ' ' .. policy.log_age_ms .. ' ' .. 1 + policy.has_reports
    .. ' ' .. policy.default_plan .. policy.entitled_plans .. ' ' .. policy.recovery_waits_ms
    .. (policy.archived_ms > 0 and policy.archived_ms .. ' ' .. policy.extends_backlog_age .. policy.extends_dropped_retention or '')
end

-- Lists a workspace in its partition. One that was empty has no visits to plan.
local function list_workspace(partition, id)
  if call('ZADD', partition.workspaces, 0, id) == 1 and call('ZCARD', partition.workspaces) == 1 then
    call('HSET', partition.key, 'visits_planned_for', planned_limits())
  end
end

-- Reads the retention of a workspace: the maximum age of its logs, and whether payloads of delivered events are deleted.
local function load_retention(workspace)
  if workspace.log_age_ms then return end
  workspace.retention = workspace.retention or read_retention(call('HGET', workspace.key, 'retention'))
  local retention = workspace.retention
  workspace.log_age_ms = math.min(tonumber(retention.log_age_ms) or policy.log_age_ms, policy.log_age_ms)
  workspace.deletes_payloads = retention.deletes_payloads == 1
end
