-- Reads endpoints.
--
--@flags no-writes
--@keys partition key
--@keys workspace key configs
--@keys endpoint key log dropped_by_time
--@keys lane queue
--@include lanes/backlog logs/attempts_log lanes/subscription
-- Returns when the prober makes its next attempt, or 0 if there is none or its attempt is in progress.
local function next_probe_ms(endpoint)
  if endpoint.is_restricted == 0 or Health.of(endpoint).is_probing == 0 then return 0 end
  local health = endpoint.health
  for _, lane in ipairs(endpoint.lanes) do
    if lane.id == health.prober then
      local is_due = lane.state ~= IDLE and lane.state ~= HELD and not is_leased(lane)
      return is_due and math.max(lane.due_ms, health.not_before_ms) or 0
    end
  end
  return health.not_before_ms
end

local function dropped_summary(endpoint)
  local list = DroppedList.of(endpoint)
  local oldest_ms = list.events > 0 and tonumber(call('ZRANGE', endpoint.dropped_by_time, 0, 0, 'WITHSCORES')[2]) or 0
  return dropped_list_reply{
    events = list.events, oldest_ms = oldest_ms, discarded = list.discarded, gone = DroppedList.gone_events(endpoint),
  }
end

local function view(endpoint)
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms', 'last_attempt', 'record', 'health')
  local disabled_reason, disabled_ms, last_attempt, record, health = unpack(fields, 1, 5)
  return endpoint_reply{
    config = config_of(endpoint), record = record, health = health, waiting_events = sum_backlog(endpoint.lanes),
    disabled_reason = disabled_reason, disabled_ms = disabled_ms, last_attempt = newest_attempt(endpoint) or last_attempt,
    oldest_ms = oldest_event_ms(endpoint), next_probe_ms = next_probe_ms(endpoint), dropped = dropped_summary(endpoint),
  }
end

local views = {}
for i, endpoint in ipairs(endpoints) do views[i] = Generations.refusal_of(endpoint) or view(endpoint) end
return views
