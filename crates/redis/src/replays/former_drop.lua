-- A resent event remembers its entry in the dropped list, so that it can return to the same place.
--@include dropped/dropped
--@records former_drop
--@constants FORMER_DROP_PREFIX ORIGINAL_SEQ_PREFIX RECEIVED_PREFIX
local FormerDrop = {}

-- Removes the further word with this prefix from an event's metadata. Returns the rest of the word, or nil.
local function take_word(event, prefix)
  local taken, others = nil, {}
  for word in string.gmatch(event.unknown, '%S+') do
    if string.sub(word, 1, #prefix) == prefix then taken = string.sub(word, #prefix + 1) else others[#others + 1] = word end
  end
  event.unknown = table.concat(others, ' ')
  return taken
end

-- Returns the record `former_drop` for the entry with this id, or nil.
function FormerDrop.of_entry(endpoint, id)
  local text = call('HGET', endpoint.dropped, id)
  if not text then return nil end
  local entry = read_dropped_event(text)
  return make_former_drop(read_metadata(entry.metadata).seq, entry.dropped_ms, entry.reason)
end

-- Replaces what a copy remembers. `former_drop` can be nil.
function FormerDrop.set(event, former_drop)
  take_word(event, FORMER_DROP_PREFIX)
  if former_drop then event.unknown = event.unknown .. ' ' .. FORMER_DROP_PREFIX .. former_drop end
end

-- Returns the event that a copy was made from, and its record `former_drop`. Returns nil if it was not in the dropped list.
function FormerDrop.event_of(copy)
  local event = read_metadata(copy.metadata)
  local word = take_word(event, FORMER_DROP_PREFIX)
  if not word then return nil end
  local former = read_former_drop(word)
  if Dropped.original_seq_of(event) == former.seq then
    take_word(event, ORIGINAL_SEQ_PREFIX)
    event.resent, event.at_ms = 0, tonumber(take_word(event, RECEIVED_PREFIX)) or event.at_ms
  end
  event.seq = former.seq
  event.metadata, event.body = pack_metadata(event), copy.body
  return event, former
end
