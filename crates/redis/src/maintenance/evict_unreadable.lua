-- Evicts what a borrower has borrowed although its hash is deleted or unreadable, and measures the rest. One bounded step.
--
-- The lists say how many events there are, and the last measurement how large they are and how many are kept payloads. Only
-- the hash knew where exactly these end and what is leased, so the newest events go.
--
--@flags allow-oom
--@keys partition key bodies body_uses borrowers
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time
--@keys lane queue kept
-- The frame is loaded below, without its records.
local frame = context.frame
context.frame = '' -- luacheck: ignore 122
--@include borrowed_memory dropped
load_frame(frame, function() return {} end)
local endpoint, partition = endpoints[1], partitions[1]
local measured, measured_text = last_measured(endpoint)
-- It may have been deleted in the usual way.
if not measured then return unreadable_reply{left = borrower_reply{}} end

for _, lane in ipairs(endpoint.lanes) do
  local events, before = math.floor((size_of('LLEN', lane.queue) or 0) / 2), measured.lanes[lane.id]
  lane.kept_events = math.min(events, before and before.kept_events or 0)
  lane.waiting_events = events - lane.kept_events
  lane.waiting_bytes = bytes_as_measured(measured, lane, 0)
end
local list = {events = is_dropped_readable(endpoint) and call('ZCARD', endpoint.dropped_by_number) or 0}
list.bytes = dropped_bytes_as_measured(measured, endpoint, list.events)
endpoint.dropped_list, endpoint.last_seq, endpoint.is_unreadable = list, measured.last_seq, true
local limited, freed_bytes, dropped, deleted = limited_lanes(endpoint), 0, 0, 0

-- Releases the body of a deleted event. Returns what is left of `bytes`, if `events` are left.
local function without(metadata, events, bytes)
  local event = read_metadata(metadata)
  release_body(partition, event.body_id)
  freed_bytes = freed_bytes + event.bytes
  return events > 0 and math.max(0, bytes - event.bytes) or 0
end

local function delete_first_dropped()
  local id = call('ZRANGE', endpoint.dropped_by_number, 0, 0)[1]
  local entry = call('HGET', endpoint.dropped, id)
  deleted, list.events = deleted + call('HDEL', endpoint.dropped, id), list.events - 1
  unlist_dropped(endpoint, id)
  if entry then list.bytes = without(metadata_of_dropped(entry), list.events, list.bytes) end
  if list.events == 0 then list.bytes = 0 end
end

local function drop_from_longest_lane()
  local lane = limited[1]
  for _, other in ipairs(limited) do
    if other.waiting_events > lane.waiting_events then lane = other end
  end
  dropped, lane.waiting_events = dropped + 1, lane.waiting_events - 1
  lane.waiting_bytes = without(call('RPOP', lane.queue, 2)[2], lane.waiting_events, lane.waiting_bytes)
end

for _ = 1, args.limit do
  if freed_bytes >= args.bytes or not exceeds_plain_limits(endpoint, limited) then break end
  if list.events > 0 and stored_bytes(endpoint, limited) > policy.backlog_bytes then
    delete_first_dropped()
  else
    drop_from_longest_lane()
  end
end
-- If this fails too, another key is damaged, and the hash must not be taken for a copy afterwards.
local left = measure_borrower(endpoint, limited)
-- While it has events, it stays listed, so that a copy of its hash is corrected.
local record = borrower_record(endpoint, measured.generations)
if sum_backlog(limited) + list.events == 0 then
  call('HDEL', partition.borrowers, endpoint_path(endpoint))
elseif record ~= measured_text then
  call('HSET', partition.borrowers, endpoint_path(endpoint), record)
end
return unreadable_reply{freed_bytes = freed_bytes, dropped = dropped, deleted = deleted, left = left}
