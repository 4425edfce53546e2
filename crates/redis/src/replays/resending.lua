-- Appends events again. All lanes of the endpoint must be loaded.
--@include dropped/dropped lanes/release replays/waiting replays/former_drop lanes/lane_choice
--@constants METADATA_FROM_BYTES ORIGINAL_SEQ_PREFIX RECEIVED_PREFIX

-- Returns the lanes of an endpoint's newest generation.
local function newest_lanes(endpoint)
  local generations = Generations.of(endpoint)
  return lanes_by_generation(endpoint)[generations[#generations].number]
end

-- Returns the number of a waiting copy of an event, or nil. Another event with its id does not count.
local function waiting_copy_of(endpoint, event)
  local function received_ms(of) return tonumber(string.match(' ' .. of.unknown, ' ' .. RECEIVED_PREFIX .. '(%d+)')) or of.at_ms end
  for _, copy in ipairs(waiting_copies(endpoint, event.id)) do
    local waiting = read_metadata(waiting_metadata(copy.lane, copy.position))
    local has_same_number = Dropped.original_seq_of(waiting) == Dropped.original_seq_of(event)
    if has_same_number and received_ms(waiting) == received_ms(event) then return copy.seq end
  end
end

-- Appends an event with a new number, and marks it as resent. It keeps the number and the time that it had first. Returns
-- its metadata from `bytes` on. `former_drop` is nil unless it is taken from the dropped list.
local function push_again(targets, metadata, body, former_drop)
  local event = read_metadata(metadata)
  local lane = lane_of(event.contact, targets)
  if not string.find(' ' .. event.unknown, ' ' .. ORIGINAL_SEQ_PREFIX .. '%d') then
    event.unknown = ORIGINAL_SEQ_PREFIX .. decimal(event.seq) .. (event.unknown == '' and '' or ' ' .. event.unknown)
  end
  if event.resent == 0 then event.unknown = event.unknown .. ' ' .. RECEIVED_PREFIX .. decimal(event.at_ms) end
  event.resent = 1
  FormerDrop.set(event, former_drop)
  local pushed = string.match(pack_metadata(event), METADATA_FROM_BYTES)
  push_event(lane, event.bytes, pushed, body)
  record_copy(lane, event.id, lane.endpoint.last_seq)
  local earlier_seq = Dropped.original_seq_of(event)
  if earlier_seq == 0 then earlier_seq = event.seq end
  if earlier_seq > 0 then Dropped.record_requeued(lane.endpoint, earlier_seq, lane.endpoint.last_seq, event) end
  request_visit(lane.endpoint)
  if lane.state == IDLE then
    if Generations.is_oldest(lane) then make_ready(lane) else set_state(lane, HELD) end
  end
  return pushed
end
