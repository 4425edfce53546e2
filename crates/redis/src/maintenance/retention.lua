-- Deletes the dropped events, rows and kept payloads that an endpoint may no longer store.
--@include maintenance/step dropped/dropped lanes/kept logs/old_rows
--@constants ROW_SEQ ROW_ENDED_MS DROP_DROPPED_MS
local Retention = {}

-- A log that has just lost rows keeps the next ones for this part of its maximum age, so that not each row takes a visit.
local ROWS_OVERDUE_PART = 0.01

function Retention.delete_expired_dropped(endpoint)
  local retention_ms = Spill.rules(endpoint).dropped_retention_ms
  local until_ms = now - retention_ms
  local expired = call('ZRANGEBYSCORE', endpoint.dropped_by_time, '-inf', until_ms, 'LIMIT', 0, rest)
  Dropped.lose(endpoint, expired, true)
  rest = rest - #expired
  local first_ms = call('ZRANGE', endpoint.dropped_by_time, 0, 0, 'WITHSCORES')[2]
  if first_ms then plan(endpoint, first_ms + retention_ms) end
end

-- Deletes the payloads of a lane's delivered and skipped events.
function Retention.delete_payloads(lane)
  if is_complete(lane) then keep_newest_payloads(lane, EventList.count(lane.kept), 0) end
end

-- Deletes the elements at the beginning of a list that have expired. `time_of` returns their time. An element that has not
-- expired keeps those behind it. Returns how many were deleted.
function Retention.delete_expired(endpoint, list, time_of)
  local count, log_age_ms = 0, endpoint.workspace.log_age_ms
  while count < rest do
    local element = call('LINDEX', list, count)
    if not element then break end
    if time_of(element) + log_age_ms > now then
      plan(endpoint, math.max(time_of(element) + log_age_ms, count > 0 and now + log_age_ms * ROWS_OVERDUE_PART or 0))
      break
    end
    count = count + 1
  end
  if count > 0 then call('LTRIM', list, count, -1) end
  rest = rest - count
  return count
end

-- Whether one of the recent attempts is of the event with this number. The log is read once for all lanes.
function Retention.has_recent_row(endpoint, seq)
  if not endpoint.logged then
    endpoint.logged = {}
    for _, row in ipairs(call('LRANGE', endpoint.log, 0, -1)) do
      endpoint.logged[tonumber(string.match(row, ROW_SEQ))] = true
    end
  end
  return endpoint.logged[seq]
end

-- A payload goes when its event is older than the log's age limit. That of an event which has waited stays as long as its row,
-- whose expiry plans the next visit.
function Retention.delete_expired_payloads(lane)
  local endpoint, aside = lane.endpoint, EventList.count(lane.kept)
  if aside + lane.kept_events == 0 or not is_complete(lane) then return end
  local log_age_ms = endpoint.workspace.log_age_ms
  local left = math.min(aside + lane.kept_events, policy.log_payloads)
  while left > 0 do
    local event = read_metadata((kept_metadata(lane, left - 1)))
    local expires_ms = event.at_ms + log_age_ms
    if expires_ms > now then
      plan(endpoint, expires_ms + log_age_ms * ROWS_OVERDUE_PART)
      break
    end
    if Retention.has_recent_row(endpoint, event.seq) then break end
    left = left - 1
  end
  keep_newest_payloads(lane, aside, left)
end

function Retention.recent_row_ms(row) return tonumber(string.match(row, ROW_ENDED_MS)) end
function Retention.drop_ms(drop) return tonumber(string.match(drop, DROP_DROPPED_MS)) end

function Retention.delete_expired_rows(endpoint)
  OldRows.move(endpoint)
  if not clock.may_expire then return end
  local log_age_ms = endpoint.workspace.log_age_ms
  local count = Retention.delete_expired(endpoint, endpoint.log, Retention.recent_row_ms)
  if count > 0 then call('HINCRBY', endpoint.key, 'log_removed', count) end
  Retention.delete_expired(endpoint, endpoint.log_failures, OldRows.row_ended_ms)
  Retention.delete_expired(endpoint, endpoint.log_summaries, OldRows.row_ended_ms)
  Retention.delete_expired(endpoint, endpoint.drops, Retention.drop_ms)
  for _, lane in ipairs(endpoint.lanes) do Retention.delete_expired_payloads(lane) end
  local last_attempt = call('HGET', endpoint.key, 'last_attempt')
  if last_attempt and OldRows.row_ended_ms(last_attempt) + log_age_ms <= now then
    call('HDEL', endpoint.key, 'last_attempt')
  elseif last_attempt then
    plan(endpoint, OldRows.row_ended_ms(last_attempt) + log_age_ms)
  end
end
