-- Enables a disabled endpoint. On request, it first drops all events that wait, in bounded steps; see
-- dropped/discarding.lua.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled journal visits spilled
--@keys workspace key failures
--@keys endpoint key failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/oldest health/endpoint_state lanes/release lanes/backlog lanes/seek scripts/all_lanes
--@constants METADATA_BYTES_AND_RESENT
local endpoint = endpoints[1]
if endpoint.is_enabled == 1 then return enable_reply{} end
local discard = discard_of(endpoint)
if args.continues and not discard then return enable_reply{} end
-- A repeated request discards nothing that has arrived since the first one.
if args.discards and not args.continues and not (discard and discard.enables) then discard = {last_seq = endpoint.last_seq} end
local enables = not args.continues or discard.enables

-- Returns the number of events that are left to discard, and the lane without a lease that has the oldest, and the lowest number.
local function survey()
  local left, oldest, oldest_seq, lowest = 0, nil, math.huge, math.huge
  for _, lane in ipairs(endpoint.lanes) do
    local _, seq = first_from(lane, 0)
    if seq then
      left, lowest = left + first_from(lane, discard.last_seq + 1), math.min(lowest, seq)
      if seq < oldest_seq and not is_leased(lane) then oldest, oldest_seq = lane, seq end
    end
  end
  return left, oldest, lowest
end

-- Drops the first events of a lane with a number below `end_seq`, and records that only in the journal. Returns their number.
local function drop_unlisted(lane, end_seq)
  local needs_details = policy.archives == 1 or endpoint.shares_bodies == 1
  local wanted = math.min(first_from(lane, end_seq), needs_details and args.unlisted_max / 3 or args.unlisted_max)
  if wanted == 0 or not is_complete(lane) then return 0 end
  local partition, elements, bytes = partitions[1], read_waiting(lane, 0, wanted), 0
  partition.unwritten = {}
  local count = EventList.count_in(elements)
  for position = 0, count - 1 do
    local metadata = EventList.event_in(elements, position)
    bytes = bytes + string.match(metadata, METADATA_BYTES_AND_RESENT)
    if needs_details then
      local event = read_metadata(metadata)
      release_body(partition, event.body_id)
      Dropped.journal_drop(endpoint, make_drop(event.seq, now, 'discarded', event.event_type, event.id))
    end
  end
  write_journal(partition, partition.unwritten)
  partition.unwritten = nil
  Dropped.trim_lane(lane, count, bytes)
  Outbox.count_drops(endpoint, 'discarded', count)
  local list = DroppedList.of(endpoint)
  list.overflowed = list.overflowed + count
  DroppedList.save(endpoint)
  return count
end

-- Returns how many events were dropped, and about how many are left if another step has to follow.
local function discard_some()
  -- A damaged list would lose the events.
  DroppedList.sizes(endpoint)
  local left, oldest, lowest = survey()
  -- Later events would push so many out of the dropped list and the history of drops. Listing them costs ten times as much.
  local unlisted = left - math.max(policy.dropped_events, policy.log_events)
  local count = oldest and unlisted > args.limit and drop_unlisted(oldest, lowest + unlisted) or 0
  if count > 0 then return count, left - count end
  local function waiting_bytes() return select(2, sum_backlog(endpoint.lanes)) end
  local bytes_min = waiting_bytes() - seeking.BYTES_PER_READ
  local function is_next(event, total) return event.seq <= discard.last_seq and total.bytes < seeking.BYTES_PER_READ end
  local function has_no_lease(lane) return not is_leased(lane) end
  count = Oldest.drop(endpoint.lanes, args.limit, 'discarded', true, is_next, has_no_lease)
  local is_step_full = count == args.limit or waiting_bytes() <= bytes_min
  return count, is_step_full and math.max(0, left - count)
end

local dropped, left = 0, nil
if discard then
  dropped, left = discard_some()
  -- In each step, because a shrink can have taken events out of the lanes since the last one.
  local cursor = Spill.cursor(endpoint)
  local spilled = Spill.advance(endpoint, discard.last_seq)
  if spilled > 0 then
    Outbox.count_drops(endpoint, 'discarded', spilled)
    Spill.record_discard(endpoint, cursor)
  end
  dropped = dropped + spilled
end
if left then
  call('HSET', endpoint.key, 'discard_until', decimal(discard.last_seq), 'discard_epoch', endpoint.enable_epoch,
    'discard_step_ms', now_text)
  if enables then call('HSET', endpoint.key, 'discard_enables', 1) end
  Health.end_recovery(endpoint)
  request_visit(endpoint)
  save_and_release()
  return enable_reply{dropped = dropped, left = left}
end
call('HDEL', endpoint.key, 'discard_until', 'discard_epoch', 'discard_step_ms', 'discard_enables')
if not enables then
  save_and_release()
  return enable_reply{dropped = dropped}
end
EndpointState.enable(endpoint, 'manual')
release_lanes(endpoint, true)
save()
return enable_reply{dropped = dropped, has_enabled = true}
