-- Warns the owner of an endpoint that is behind that it may lose events to memory pressure.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- Returns `warned`, `unchanged`, or `changed` (read the lane generations and call again).
--
--@flags allow-oom
--@keys partition key outbox notices
--@keys workspace key
--@keys endpoint key log
--@keys lane
--@include behind drop_warnings
local endpoint = endpoints[1]
if not exists(endpoint) then return 'unchanged' end
if generations_of(endpoint).version ~= ARGV[4] then return 'changed' end
local list = dropped_list(endpoint)
if not is_behind(endpoint) or not may_warn(list.behind_warned_ms) or not may_warn(list.eviction_warned_ms) then
  return 'unchanged'
end
list.behind_warned_ms = now
record_drop_warning(endpoint, 'behind-', 'behind', '')
return 'warned'
