-- Warns the owner of an endpoint that is behind that it may lose events to memory pressure.
--
--@flags allow-oom
--@keys partition key outbox notices
--@keys workspace key
--@keys endpoint key log
--@keys lane
--@include memory_pressure/behind dropped/drop_warnings scripts/all_lanes
local endpoint = endpoints[1]
local list = dropped_list(endpoint)
if not is_behind(endpoint) or not may_warn(list.behind_warned_ms) or not may_warn(list.eviction_warned_ms) then
  return false
end
list.behind_warned_ms = now
record_drop_warning(endpoint, 'behind-', 'behind', '')
return true
