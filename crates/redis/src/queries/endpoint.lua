-- Reads endpoints.
--
--@flags no-writes
--@keys partition key replaying
--@keys workspace key configs
--@keys endpoint key log dropped_by_time
--@keys lane queue
--@include lanes/backlog logs/attempts_log lanes/subscription lease/retry spill/replies
--@constants TEST_ROWS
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

local function has_retrying_lane(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if retry_number(lane) then return true end
  end
  return false
end

-- Returns the newest test that no attempt has followed, as the record `numbered_row`.
local function last_test(endpoint)
  local count = math.min(TEST_ROWS, policy.log_attempts)
  local rows = count > 0 and call('LRANGE', endpoint.log, -count, -1) or {}
  for i = #rows, 1, -1 do
    if not is_skip_or_test(rows[i]) then return nil end
    if string.find(rows[i], TEST_ROW) then
      return decimal(number_in_log(endpoint, call('LLEN', endpoint.log) - #rows + i)) .. ' ' .. rows[i]
    end
  end
end

local function view(endpoint)
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms', 'quota_shares', 'last_attempt', 'record', 'health',
    'throttling', 'loss', 'swallowed')
  local disabled_reason, disabled_ms, quota_shares, last_attempt, record, health, throttling, loss, swallowed = unpack(fields, 1, 9)
  local newest = newest_attempt(endpoint)
  return endpoint_reply{
    config = config_of(endpoint), record = record, health = health, waiting_events = Spill.waiting(endpoint),
    spill = reply_of_spill(endpoint), rules = reply_of_rules(endpoint),
    disabled_reason = disabled_reason, disabled_ms = disabled_ms, quota_shares = quota_shares,
    last_attempt = newest or last_attempt, last_test = not newest and last_test(endpoint),
    throttling = throttling, loss = loss, swallowed = swallowed, has_retrying_lane = has_retrying_lane(endpoint),
    is_replaying = redis.pcall('SISMEMBER', endpoint.workspace.partition.replaying, endpoint_path(endpoint)) == 1,
    oldest_ms = oldest_event_ms(endpoint), next_probe_ms = next_probe_ms(endpoint), dropped = dropped_summary(endpoint),
  }
end

local views = {}
for i, endpoint in ipairs(endpoints) do views[i] = Generations.refusal_of(endpoint) or view(endpoint) end
return views
