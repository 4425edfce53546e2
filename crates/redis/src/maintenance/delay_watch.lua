-- Warns the owner of an endpoint whose events stay late. The rules are those of `reporting::delay_warnings`.
--@include maintenance/readings maintenance/step memory_pressure/behind dropped/drop_warnings
--@records delay_watch
--@constants DELAY_WARNING_PREFIX LATE_AFTER_MS DELAY_LOOK_MS DELAY_LOOK_MS_MAX DELAY_PERIOD_MS LONG_DELAY_MS
--@constants NUMBERED_ROW_ENDED_MS
local DelayWatch = {}

-- Whether the endpoint has made an attempt since this time, or waits for a retry or its rate.
function DelayWatch.is_sending(endpoint, since_ms)
  if Readings.has_postponed_lane(endpoint) then return false end
  for _, lane in ipairs(endpoint.lanes) do
    if (lane.state == WAITING or lane.state == WAITING_WITH_TOKEN) and lane.due_ms > now then return true end
  end
  local last = newest_attempt(endpoint) or call('HGET', endpoint.key, 'last_attempt')
  return last and tonumber(string.match(last, NUMBERED_ROW_ENDED_MS)) > since_ms
end

function DelayWatch.is_own_delay(endpoint, since_ms)
  if not DelayWatch.is_sending(endpoint, since_ms) then return false end
  local interval_us = endpoint.is_restricted == 1 and Health.token_interval_us(Health.of(endpoint)) or 0
  return is_inactive(endpoint) or Behind.is_too_slow(endpoint, interval_us)
end

-- Records a look, and returns whether to warn.
function DelayWatch.look(watch, waiting, is_own_delay)
  local looked_ms, waited, behind_ms = watch.looked_ms, watch.waiting, watch.behind_ms
  watch.looked_ms, watch.waiting, watch.warned_ms = now, waiting, math.min(watch.warned_ms, now)
  local elapsed_ms = now - looked_ms
  if not is_own_delay or looked_ms == 0 or elapsed_ms <= 0 or elapsed_ms > DELAY_LOOK_MS_MAX then return false end
  watch.behind_ms = behind_ms + elapsed_ms
  watch.period_ms = watch.period_ms + elapsed_ms
  watch.grown = watch.grown + math.max(waiting - waited, 0)
  watch.shrunk = watch.shrunk + math.max(waited - waiting, 0)
  if math.floor(watch.behind_ms / DELAY_PERIOD_MS) == math.floor(behind_ms / DELAY_PERIOD_MS) then return false end
  local stays_long = waiting * watch.period_ms > (watch.shrunk - watch.grown) * LONG_DELAY_MS
  watch.period_ms, watch.grown, watch.shrunk = 0, 0, 0
  local warns = watch.behind_ms >= LONG_DELAY_MS and stays_long and DropWarnings.may_warn(watch.warned_ms)
  if warns then watch.warned_ms = now end
  return warns
end

function DelayWatch.visit(endpoint, waiting, oldest_ms)
  local stored = call('HGET', endpoint.key, 'delay_watch')
  if not stored and waiting == 0 then return end
  local watch = read_delay_watch(stored)
  local before = pack_delay_watch(watch)
  if waiting == 0 or oldest_ms + LATE_AFTER_MS > now then
    watch.looked_ms, watch.waiting, watch.behind_ms, watch.period_ms, watch.grown, watch.shrunk = 0, 0, 0, 0, 0, 0
  elseif not may_send(endpoint) then
    watch.looked_ms = 0
  elseif watch.looked_ms + DELAY_LOOK_MS <= now or watch.looked_ms > now then
    if DelayWatch.look(watch, waiting, DelayWatch.is_own_delay(endpoint, watch.looked_ms)) then
      DropWarnings.record(endpoint, DELAY_WARNING_PREFIX, 'behind', waiting)
    end
  end
  if waiting > 0 and may_send(endpoint) then
    plan(endpoint, math.max(oldest_ms + LATE_AFTER_MS, watch.looked_ms + DELAY_LOOK_MS))
  end
  local after = pack_delay_watch(watch)
  if after == before then return end
  if watch.waiting == 0 and watch.warned_ms == 0 then
    call('HDEL', endpoint.key, 'delay_watch')
  else
    call('HSET', endpoint.key, 'delay_watch', after)
  end
end
