-- Appends events to the ends of their lanes again.
--
--@keys partition key due_healthy due_suspect body_uses visits journal
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time resent
--@keys lane queue kept
--@include replays/resending lanes/kept identity/numbering scripts/all_lanes
local endpoint, partition = endpoints[1], partitions[1]
if endpoint.spilled_from > 0 then return resend_reply{is_spilled = true} end
local refusal = check_appends(partition, args.expectation)
if refusal then return refusal end
count_append(partition)
Dropped.check_keys_for_return(endpoint)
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
  local metadata, body = Dropped.remove(endpoint, id)
  if metadata then push_again(targets, metadata, body) end
  return metadata ~= nil
end

local resend, done = args.are_dropped and resend_dropped or resend_kept, {}
for i, id in ipairs(args.ids) do done[i] = resend(id) end
save_and_release()
return resend_reply{done = done, ready = ready_lanes, appends = partition.appends}
