-- Enables and disables endpoints, and removes their failures from the window of the error quota.
--
-- The sorted set `failures` has a record `failure` for each, by the time at which the attempt ended.
-- The set belongs to the workspace or the endpoint, as the operator has configured.
--@include outbox/outbox health/health health/endpoint_counts dropped/discarding
--@constants FIRST_PER_MINUTE RECOVERY_MS_MAX FAILURE_ENDPOINT
local EndpointState = {}

-- Returns the endpoint or workspace that the quota applies to.
function EndpointState.quota_owner(endpoint) return policy.quota_by_endpoint == 1 and endpoint or endpoint.workspace end

-- Removes an endpoint's failures from the window.
function EndpointState.clear_failures(endpoint)
  local window, id = EndpointState.quota_owner(endpoint).failures, endpoint_id(endpoint)
  local failures = call('ZRANGE', window, 0, -1)
  for i = 1, #failures do
    if string.match(failures[i], FAILURE_ENDPOINT) == id then call('ZREM', window, failures[i]) end
  end
end

-- Starts a new enable epoch, in which the endpoint is enabled or disabled.
function EndpointState.start_epoch(endpoint, is_enabled)
  count_endpoint(endpoint.workspace, endpoint.is_enabled, -1)
  count_endpoint(endpoint.workspace, is_enabled, 1)
  endpoint.is_enabled, endpoint.enable_epoch, endpoint.changed = is_enabled, endpoint.enable_epoch + 1, true
  request_visit(endpoint)
end

-- Determines when a disabled endpoint is probed, if at all.
function EndpointState.schedule_recovery(endpoint, reason, disabled_ms)
  local health, waits = Health.of(endpoint), {}
  for wait_ms in string.gmatch(policy.recovery_waits_ms, '%d+') do waits[#waits + 1] = tonumber(wait_ms) end
  local wait_ms = waits[math.min(health.failed_recoveries + 1, #waits)]
  local may_recover = health.can_recover == 1 and (reason == 'quota' or reason == 'exhausted')
  local probes = may_recover and wait_ms and now + wait_ms <= disabled_ms + RECOVERY_MS_MAX
  if probes and discard_of(endpoint) then probes = false end
  if not probes or health.failed_recoveries == 0 then health.prober = '' end
  health.is_probing, health.not_before_ms = probes and 1 or 0, probes and now + wait_ms or 0
  Health.save(endpoint)
end

-- Schedules a recovery that has ended too early: the last probe failed in a process without waits, or while the clock was
-- far ahead.
function EndpointState.resume_recovery(endpoint)
  if endpoint.is_enabled == 1 or policy.recovery_waits_ms == '' then return end
  local health = Health.of(endpoint)
  if health.can_recover == 0 or health.is_probing == 1 then return end
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms', 'recovery_ended_in')
  if tonumber(fields[3]) ~= endpoint.enable_epoch then
    EndpointState.schedule_recovery(endpoint, fields[1], tonumber(fields[2]))
  end
end

-- Records why and since when an endpoint is disabled.
function EndpointState.set_disabled(endpoint, reason)
  call('HSET', endpoint.key, 'disabled_reason', reason, 'disabled_ms', now_text)
  call('ZADD', endpoint.workspace.partition.disabled, now_text, endpoint_path(endpoint))
end

function EndpointState.disable(endpoint, reason)
  EndpointState.clear_failures(endpoint)
  EndpointState.start_epoch(endpoint, 0)
  Health.of(endpoint).failed_recoveries = 0
  Health.end_start(endpoint.health)
  EndpointState.schedule_recovery(endpoint, reason, now)
  EndpointState.set_disabled(endpoint, reason)
  local id = 'disabled-' .. endpoint_id(endpoint) .. '-' .. endpoint.enable_epoch
  Outbox.record_notice(id, 'endpoint.disabled', endpoint, '', reason, '', now_text)
end

-- Enables an endpoint. `reason` is `manual` or `recovered`.
function EndpointState.enable(endpoint, reason)
  EndpointState.start_epoch(endpoint, 1)
  local health = Health.of(endpoint)
  health.is_probing, health.prober, health.not_before_ms = 0, '', 0
  health.last_failure_ms, health.awaits_delivery, health.charged = 0, 0, ''
  load_all_lanes(endpoint)
  if policy.gentle_enable == 1 and sum_backlog(endpoint.lanes) > 0 then
    Health.end_start(health)
    Health.set_per_minute(health, FIRST_PER_MINUTE)
    health.taken_until_us = 0
  end
  Health.save(endpoint)
  count_inactive_backlog(endpoint, false, 0)
  call('HDEL', endpoint.key, 'disabled_reason', 'disabled_ms', 'quota_shares')
  call('ZREM', endpoint.workspace.partition.disabled, endpoint_path(endpoint))
  local id = 'enabled-' .. endpoint_id(endpoint) .. '-' .. endpoint.enable_epoch
  Outbox.record_notice(id, 'endpoint.enabled', endpoint, '', reason, '', now_text)
end
