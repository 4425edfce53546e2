-- Counts for how long an endpoint's events stay late. The rules are those of `reporting::delay_warnings`.
--@include lanes/backlog
--@records delay_watch
--@constants LATE_AFTER_MS DELAY_LOOK_MS
local DelayWatch = {}

-- Ends or interrupts the count. Returns the record `delay_watch`, and whether a look is due.
function DelayWatch.update(endpoint, waiting, oldest_ms)
  local stored = call('HGET', endpoint.key, 'delay_watch')
  local watch = read_delay_watch(stored)
  if waiting == 0 or oldest_ms + LATE_AFTER_MS > now then
    watch.looked_ms, watch.waiting, watch.behind_ms, watch.period_ms, watch.grown, watch.shrunk = 0, 0, 0, 0, 0, 0
  elseif not may_send(endpoint) then
    watch.looked_ms = 0
  else
    return watch, watch.looked_ms + DELAY_LOOK_MS <= now or watch.looked_ms > now
  end
  if stored and watch.waiting == 0 and watch.warned_ms == 0 then
    call('HDEL', endpoint.key, 'delay_watch')
  elseif stored and pack_delay_watch(watch) ~= stored then
    call('HSET', endpoint.key, 'delay_watch', pack_delay_watch(watch))
  end
  return watch, false
end
