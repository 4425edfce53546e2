-- Appends events to the ends of their lanes again. For a replay, it also stores its record.
--
--@keys partition key due_healthy due_suspect bodies body_uses replaying visits journal
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time resent
--@keys lane queue kept
--@include replays/resending replays/replay lanes/kept identity/numbering scripts/all_lanes
local endpoint, partition = endpoints[1], partitions[1]
if endpoint.spilled_from > 0 then return resend_reply{is_refused = true} end
if args.replay and not is_next_replay(endpoint, args.replay) then return resend_reply{is_refused = true} end
local refusal = check_appends(partition, args.expectation)
if refusal then return refusal end
count_append(partition)
Dropped.check_keys_for_return(endpoint)
local targets = newest_lanes(endpoint)

-- Both return the number of the copy, or 0 if there is no such event.
local function resend_kept(id)
  local waiting = waiting_copies(endpoint, id)[1]
  if waiting then return waiting.seq end
  local metadata, body = find_kept(endpoint, id)
  if not metadata then return 0 end
  local body_id = read_metadata(metadata).body_id
  if body_id ~= NO_SHARED_BODY then call('HINCRBY', endpoint.workspace.partition.body_uses, body_id, 1) end
  push_again(targets, metadata, body)
  return endpoint.last_seq
end

local function resend_dropped(id)
  local former_drop = FormerDrop.of_entry(endpoint, id)
  if not former_drop then return 0 end
  local metadata, body = Dropped.remove(endpoint, id)
  local event = read_metadata(metadata)
  local other_seq = waiting_copy_of(endpoint, event)
  if other_seq then
    release_body(partition, event.body_id)
    return other_seq
  end
  push_again(targets, metadata, body, former_drop)
  return endpoint.last_seq
end

local numbers, done = {}, {}
for i, event in ipairs(args.events) do
  numbers[i] = event.is_dropped and resend_dropped(event.id) or resend_kept(event.id)
  done[i] = numbers[i] > 0
end
save_and_release()
if args.replay then
  save_replay(endpoint, args.replay)
  save_numbers(endpoint, numbers)
end
return resend_reply{done = done, ready = ready_lanes, appends = partition.appends}
