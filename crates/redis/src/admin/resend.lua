-- Appends events to the ends of their lanes again.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  `dropped` or `kept`: where the events are
-- ARGV[6…] the ids of the events; last, the argument of `count_appends`
-- Returns {result, `1` or `0` per event, names of lanes that became ready, the counts of `count_appends`}. The result is
--         `done` or `changed` (read the lane generations and call again).
--
--@keys partition key due_healthy due_suspect body_uses visits
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time resent
--@keys lane queue kept
--@include resending kept numbering
local endpoint, source = endpoints[1], ARGV[5]
if not exists(endpoint) then return {'done', '', {}, {}} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', '', {}, {}} end
local appends, refusal = count_appends()
if refusal then return refusal end
local targets = newest_lanes(endpoint)

local function resend_kept(id)
  if #waiting_copies(endpoint, id) > 0 then return true end
  local metadata, body = find_kept(endpoint, id)
  if not metadata then return false end
  local body_id = read_metadata(metadata).body_id
  if body_id ~= NO_SHARED_BODY then call('HINCRBY', endpoint.workspace.partition.body_uses, body_id, 1) end
  push_again(targets, metadata, body)
  return true
end

local function resend_dropped(id)
  local metadata, body = remove_from_dropped(endpoint, id)
  if metadata then push_again(targets, metadata, body) end
  return metadata ~= nil
end

local done = {}
for i = 6, #ARGV - 1 do
  local is_resent = source == 'kept' and resend_kept(ARGV[i]) or source == 'dropped' and resend_dropped(ARGV[i])
  done[#done + 1] = is_resent and '1' or '0'
end
save_and_release()
return {'done', table.concat(done), ready_lanes, appends}
