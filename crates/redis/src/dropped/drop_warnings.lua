-- Warns the owner of an endpoint of dropped events. The rules are those of `reporting::drop_warnings`.
--@include outbox/outbox dropped/dropped_list
--@constants DROP_WARNING_INTERVAL_MS

local function may_warn(previous_ms)
  return policy.may_hold == 1 and (previous_ms == 0 or previous_ms + DROP_WARNING_INTERVAL_MS <= now)
end

local function record_drop_warning(endpoint, prefix, reason, count, due_ms)
  save_dropped_list(endpoint)
  if is_suppressed(endpoint.workspace.partition, 1) then return end
  local id = prefix .. endpoint_id(endpoint) .. '-' .. now_text
  record_notice(id, 'endpoint.warning', endpoint, '', reason, count, due_ms or now_text)
end

-- The endpoint has dropped an event. A disabled endpoint and an eviction have warnings of their own.
local function warn_of_drop(endpoint)
  local list = dropped_list(endpoint)
  if endpoint.is_evicted then return end
  if endpoint.is_enabled == 0 or not may_warn(list.warned_ms) then return end
  list.warned_ms = now
  record_drop_warning(endpoint, 'drops-', 'dropped', '')
end

local function warn_of_expiring_drops(endpoint)
  local list = dropped_list(endpoint)
  local is_due = list.unwarned_since_ms > 0 and list.unwarned_since_ms + policy.expiry_warning_after_ms <= now
  if not is_due or not may_warn(list.expiry_warned_ms) then return end
  list.unwarned_since_ms, list.expiry_warned_ms = 0, now
  record_drop_warning(endpoint, 'expiring-', 'expiring', list.events)
end
