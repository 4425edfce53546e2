-- Warns the owner of an endpoint that its backlog fills up. The rules are those of `reporting::backlog_warnings`.
--@include dropped/drop_warnings
--@constants FULL_WARNING_DELAY_MS REMINDER_AFTER_MS REMINDER_INTERVAL_MS

-- For a backlog that may spill, and so never fills up.
function DropWarnings.warn_of_age(endpoint, events, oldest_ms)
  local list = DroppedList.of(endpoint)
  local age_ms = now - math.max(oldest_ms, list.restored_ms)
  -- A restoration does not make the archive keep anything longer.
  if Spill.events(endpoint) > 0 then age_ms = math.max(age_ms, now - Spill.since_ms(endpoint)) end
  local function is_allowed(last_ms) return last_ms == 0 or math.abs(now - last_ms) >= REMINDER_INTERVAL_MS end
  if age_ms >= DropWarnings.warning_age_ms(Spill.rules(endpoint).age_ms) then
    if not is_allowed(list.aging_warned_ms) then return end
    list.aging_warned_ms = now
    DropWarnings.record(endpoint, 'aging', 'expiring', events)
  elseif endpoint.is_enabled == 0 and age_ms >= REMINDER_AFTER_MS and is_allowed(list.reminded_ms) then
    list.reminded_ms = now
    DropWarnings.record(endpoint, 'waiting', 'behind', events)
  end
end

local function warn_of_filling(endpoint, events, bytes)
  local list = DroppedList.of(endpoint)
  local part = list.is_filling == 1 and 4 or 2
  local is_filling = events > 1 and (part * events >= policy.backlog_events or part * bytes >= policy.backlog_bytes)
  if is_filling and list.is_filling == 0 then
    list.is_filling = 1
    DropWarnings.record(endpoint, 'filling', 'behind', events)
  elseif not is_filling and list.is_filling == 1 then
    list.is_filling = 0
    DroppedList.save(endpoint)
  end
end

-- A limit moves an event to the dropped list. An enabled endpoint has the warning of a drop for that.
function DropWarnings.warn_of_being_full(endpoint)
  if endpoint.is_enabled == 1 or endpoint.is_evicted or policy.dropped_events == 0 then return end
  local list = DroppedList.of(endpoint)
  if list.full_warned_ms > 0 and list.full_epoch == endpoint.enable_epoch then return end
  list.full_epoch, list.full_warned_ms = endpoint.enable_epoch, now
  DropWarnings.record(endpoint, 'full', 'dropped', '', decimal(now + FULL_WARNING_DELAY_MS))
end
