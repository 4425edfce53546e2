-- Warns the owner of an endpoint of dropped events. The rules are those of `reporting::drop_warnings`.
--@include outbox/outbox dropped/dropped_list spill/spill
--@constants DROP_WARNING_INTERVAL_MS EXPIRY_WARNING_MS_MAX
local DropWarnings = {}

function DropWarnings.may_warn(previous_ms)
  return previous_ms == 0 or previous_ms + DROP_WARNING_INTERVAL_MS <= now
end

function DropWarnings.send(endpoint, cause, reason, count, due_ms)
  if Outbox.is_suppressed(endpoint.workspace.partition, 1) then return end
  local id = cause .. '-' .. endpoint_id(endpoint) .. '-' .. now_text
  Outbox.record_notice(id, 'endpoint.warning', endpoint, '', reason, count, due_ms or now_text, cause)
end

-- Sends a warning that the caller has noted in the record of the dropped list.
function DropWarnings.record(endpoint, cause, reason, count, due_ms)
  DroppedList.save(endpoint)
  DropWarnings.send(endpoint, cause, reason, count, due_ms)
end

-- The endpoint has dropped an event. A disabled endpoint and an eviction have warnings of their own.
function DropWarnings.warn_of_drop(endpoint)
  local list = DroppedList.of(endpoint)
  if endpoint.is_evicted then return end
  if endpoint.is_enabled == 0 or not DropWarnings.may_warn(list.warned_ms) then return end
  list.warned_ms = now
  DropWarnings.record(endpoint, 'drops', 'dropped', '')
end

-- Returns the age at which the owner is warned of events that are kept for so long.
function DropWarnings.warning_age_ms(kept_ms) return kept_ms - math.min(math.floor(kept_ms / 3), EXPIRY_WARNING_MS_MAX) end

-- Returns when the warning of expiring drops is due. The dropped list must have some that it has not covered.
function DropWarnings.expiry_warning_ms(endpoint)
  return DroppedList.of(endpoint).unwarned_since_ms + DropWarnings.warning_age_ms(Spill.rules(endpoint).dropped_retention_ms)
end

function DropWarnings.warn_of_expiring_drops(endpoint)
  local list = DroppedList.of(endpoint)
  local is_due = list.unwarned_since_ms > 0 and DropWarnings.expiry_warning_ms(endpoint) <= now
  if not is_due or not DropWarnings.may_warn(list.expiry_warned_ms) then return end
  list.unwarned_since_ms, list.expiry_warned_ms = 0, now
  DropWarnings.record(endpoint, 'expiring', 'expiring', list.events)
end
