-- The number of endpoints, and of the events that wait for those that get none, by status. For the gauges.
--@include scripts/frame
--@constants INACTIVE_BACKLOG_PREFIX

-- Counts the endpoints of a workspace, and those of its partition by plan. The plan is empty if it was never set.
local function count_endpoint(workspace, is_enabled, change)
  local status = is_enabled == 1 and 'enabled' or 'disabled'
  call('HINCRBY', workspace.key, status, change)
  call('HINCRBY', workspace.partition.key, status .. ':' .. (call('HGET', workspace.key, 'plan') or ''), change)
end

-- Counts the events that wait for an endpoint with the status `disabled` or `paused`. Without a status, they no longer
-- count. The endpoint's field `held` has what is counted, such as `disabled 12`.
local function count_inactive_backlog(endpoint, status, events)
  local counted = call('HGET', endpoint.key, 'held')
  local backlog = status and events > 0 and status .. ' ' .. events or false
  if counted == backlog then return end
  local partition = endpoint.workspace.partition.key
  if counted then
    local old_status, count = string.match(counted, '^(%a+) (%d+)$')
    call('HINCRBY', partition, INACTIVE_BACKLOG_PREFIX .. old_status, -count)
  end
  if backlog then
    call('HINCRBY', partition, INACTIVE_BACKLOG_PREFIX .. status, events)
    call('HSET', endpoint.key, 'held', backlog)
  else
    call('HDEL', endpoint.key, 'held')
  end
end
