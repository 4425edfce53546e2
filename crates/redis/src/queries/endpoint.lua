-- Reads endpoints.
--
-- ARGV[4…] per endpoint the version of the lane generations by which its lanes were named
-- Returns per endpoint {} (it does not exist), {`changed`} (read the lane generations and call again), or {`exists`,
--         configuration, the records `endpoint` and `health`, waiting events, reason and time of disabling, last attempt,
--         when its oldest event was received or 0, when the prober's next attempt is due or 0, {events in the dropped list,
--         when the first was dropped or 0, how many were discarded, events that are gone}}. Times are in Unix ms. The last
--         attempt is the record `numbered_row`, or empty.
--
--@flags no-writes
--@keys partition key
--@keys workspace key configs
--@keys endpoint key log dropped_by_time
--@keys lane queue
--@include backlog attempts_log subscription
-- Returns when the prober makes its next attempt, or 0 if there is none or its attempt is in progress.
local function next_probe_ms(endpoint)
  if endpoint.is_restricted == 0 or health_of(endpoint).is_probing == 0 then return 0 end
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
  local list = dropped_list(endpoint)
  local oldest_ms = list.events > 0 and tonumber(call('ZRANGE', endpoint.dropped_by_time, 0, 0, 'WITHSCORES')[2]) or 0
  return {list.events, oldest_ms, list.discarded, gone_events(endpoint)}
end

local function view(endpoint, version)
  if not exists(endpoint) then return {} end
  if generations_of(endpoint).version ~= version then return {'changed'} end
  local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms', 'last_attempt', 'record', 'health')
  local waiting = sum_backlog(endpoint.lanes)
  return {
    'exists', config_of(endpoint), fields[4], fields[5] or '', waiting, fields[1] or '', fields[2] or 0,
    newest_attempt(endpoint) or fields[3] or '', oldest_event_ms(endpoint), next_probe_ms(endpoint), dropped_summary(endpoint),
  }
end

local views = {}
for i = 1, #endpoints do views[i] = view(endpoints[i], ARGV[3 + i]) end
return views
