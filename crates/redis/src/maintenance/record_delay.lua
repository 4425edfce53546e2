-- Records a look at a late backlog, and warns its owner. The rules are those of `reporting::delay_warnings`.
--
--@flags allow-oom
--@keys partition key outbox notices
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include maintenance/delay_watch dropped/drop_warnings scripts/all_lanes
--@constants DELAY_LOOK_MS_MAX LONG_DELAY_MS
local endpoint = endpoints[1]
local waiting = Spill.waiting(endpoint)
local watch, is_due = DelayWatch.update(endpoint, waiting, oldest_event_ms(endpoint))
if not is_due then return false end
local elapsed_ms = now - watch.looked_ms
local counts = args.is_own and watch.looked_ms > 0 and elapsed_ms > 0 and elapsed_ms <= DELAY_LOOK_MS_MAX
watch.looked_ms, watch.waiting, watch.warned_ms = now, waiting, math.min(watch.warned_ms, now)
if counts then watch.behind_ms = watch.behind_ms + elapsed_ms end
local warns = counts and args.is_lasting and watch.behind_ms >= LONG_DELAY_MS and DropWarnings.may_warn(watch.warned_ms)
if warns then
  watch.warned_ms = now
  DropWarnings.send(endpoint, 'delayed', 'behind', waiting)
end
call('HSET', endpoint.key, 'delay_watch', pack_delay_watch(watch))
return warns
