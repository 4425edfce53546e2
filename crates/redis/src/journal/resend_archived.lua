-- Appends events from the archive, and stores the progress of their replay. `ArchivedResend` has the rules.
--
--@keys partition key due_healthy due_suspect bodies body_uses replaying visits journal
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time resent
--@keys lane queue kept
--@include replays/resending replays/replay identity/numbering scripts/all_lanes journal/journal
local endpoint, partition, count = endpoints[1], partitions[1], #args.events
if (call('HGET', endpoint.workspace.key, 'erased_ms') or '0') ~= args.erased_ms then return archived_reply{} end
if endpoint.spilled_from > 0 then return archived_reply{} end
local refusal = check_appends(partition, args.expectation)
if refusal then return refusal end
count_append(partition)

local function has_room()
  local events, bytes = sum_backlog(endpoint.lanes)
  for _, event in ipairs(args.events) do bytes = bytes + read_metadata(event.metadata).bytes end
  return events == 0 or count == 0 or events + count <= args.events_max and bytes <= args.bytes_max
end

-- Maintenance forgets resent events when none waits, which a long replay can prevent.
local function forget_delivered_copies()
  if call('HLEN', endpoint.resent) <= 4 * args.events_max then return end
  for _, id in ipairs(call('HRANDFIELD', endpoint.resent, 2 * count)) do
    if #waiting_copies(endpoint, id) == 0 then call('HDEL', endpoint.resent, id) end
  end
end

-- Adds the endpoint to the recipients of the event that it has just got, as a further part would.
local function record_as_routed(metadata)
  local recipient = endpoint_id(endpoint) .. ':' .. decimal(endpoint.last_seq)
  write_journal(partition, {now_text .. ' p ' .. workspace_id(endpoint.workspace) .. ' ' .. metadata .. '\n' .. recipient .. ' \n'})
end

-- Whether the dropped list has this event, and not another one with its id.
local function is_in_dropped_list(event)
  local entry = call('HGET', endpoint.dropped, event.id)
  return entry and Dropped.original_seq_of(read_metadata(DroppedList.metadata_of(entry))) == Dropped.original_seq_of(event)
end

-- This comes before the progress is saved, because it raises an error if the endpoint is damaged.
Dropped.check_keys_for_return(endpoint)
local targets = newest_lanes(endpoint)
if args.replay then
  if not is_next_replay(endpoint, args.replay) or not has_room() then return archived_reply{} end
  save_replay(endpoint, args.replay)
  forget_delivered_copies()
end
local numbers = {}
for _, event in ipairs(args.events) do
  local archived = read_metadata(event.metadata)
  local id = archived.id
  if args.replay or #waiting_copies(endpoint, id) == 0 then
    local former_drop
    if not event.was_missed and is_in_dropped_list(archived) then
      former_drop = FormerDrop.of_entry(endpoint, id)
      Dropped.delete(endpoint, id)
    end
    local waiting_seq = waiting_copy_of(endpoint, archived)
    if not waiting_seq then
      local metadata = push_again(targets, event.metadata, event.body, former_drop)
      if event.was_missed and policy.archives == 1 then record_as_routed(metadata) end
    end
    numbers[#numbers + 1] = waiting_seq or endpoint.last_seq
  end
end
if args.replay then save_numbers(endpoint, numbers) end
save_and_release()
return archived_reply{ready = ready_lanes, appends = partition.appends}
