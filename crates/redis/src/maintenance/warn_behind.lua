-- Warns the owner of an endpoint that is behind that it may lose events to memory pressure.
--
--@flags allow-oom
--@keys partition key outbox notices
--@keys workspace key
--@keys endpoint key
--@keys lane
--@include lanes/backlog dropped/drop_warnings scripts/all_lanes
local endpoint = endpoints[1]
local list = DroppedList.of(endpoint)
local may_warn = DropWarnings.may_warn(list.behind_warned_ms) and DropWarnings.may_warn(list.eviction_warned_ms)
if not can_be_behind(endpoint) or not may_warn then
  return false
end
list.behind_warned_ms = now
DropWarnings.record(endpoint, 'behind', 'behind', '')
return true
