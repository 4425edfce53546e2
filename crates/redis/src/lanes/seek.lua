-- Finds and reads events in the middle of a long list.
--
-- Redis walks to a position from the nearer end of its list, which takes milliseconds among millions of events. So these
-- functions use few commands, and count what they cost.
--@include lanes/queue

-- The cost so far, in units of reading one event. Walking past `EVENTS_PER_UNIT` events costs as much. `bytes` is the
-- size of what was read.
local seeking = {
  cost = 0, bytes = 0, EVENTS_PER_UNIT = 2000, BYTES_PER_READ = 2097152, EVENTS_PER_COMMAND = 32, LARGE_BYTES = 16384,
  GUESSES_MAX = 8,
}

-- Returns the cost of one command at a position of a list with `count` events.
local function seek_cost(position, count) return 2 + math.floor(math.min(position, count - position) / seeking.EVENTS_PER_UNIT) end

-- Returns the position of the first event with this number or a higher one, and its number. It examines the positions from `low`
-- on of a list with `count` events.
local function seek(list, low, count, seq)
  local function seq_at(position)
    seeking.cost = seeking.cost + seek_cost(position, count)
    local metadata = EventList.metadata(list, position)
    return metadata and seq_of(metadata)
  end
  local low_seq = low < count and seq_at(low)
  if not low_seq or low_seq >= seq then return low, low_seq end
  local high = math.min(count, math.floor(EventList.count(list))) - 1
  local high_seq = seq_at(high)
  if high_seq < seq then return count end
  -- A lane gets a steady part of its endpoint's numbers, so the last two readings predict the position. If they keep
  -- failing, the range is halved.
  local last, last_seq, density, guesses = low, low_seq, (high - low) / (high_seq - low_seq), 0
  if high_seq - seq < seq - low_seq then last, last_seq = high, high_seq end
  while high - low > 1 and high_seq > seq do
    if high_seq - low_seq == high - low then return low + seq - low_seq, seq end
    local guess = last + math.floor((seq - last_seq) * density + 0.5)
    if guess < low or guess > high or guesses >= seeking.GUESSES_MAX then guess = math.floor((low + high) / 2) end
    guess = math.max(low + 1, math.min(high - 1, guess))
    local found = seq_at(guess)
    if found < seq then low, low_seq = guess, found else high, high_seq = guess, found end
    density = math.abs(guess - last) / math.max(1, math.abs(found - last_seq))
    last, last_seq, guesses = guess, found, guesses + 1
  end
  return high, high_seq
end

-- Returns the position of a lane's first waiting event with this number or a higher one, and its number.
local function first_from(lane, seq)
  if seq > lane.endpoint.last_seq then return lane.waiting_events end
  local position, found = seek(lane.queue, lane.kept_events, lane.kept_events + lane.waiting_events, seq)
  return position - lane.kept_events, found
end

local function average_bytes(lane) return math.max(1, lane.waiting_bytes / math.max(1, lane.waiting_events)) end

-- Returns metadata and body of the next events of a lane's list with `count` events: at least one, and at most `wanted`.
--
-- Events can be much larger than their average. So each command reads only enough to be worth its walk, and the bytes are
-- counted in between.
local function read_events(lane, list, position, count, wanted)
  local rest = math.max(1, math.floor(math.min(wanted, seeking.BYTES_PER_READ / average_bytes(lane))))
  local walk, elements, length, bytes = seek_cost(position, count), {}, 0, 0
  repeat
    local events = math.min(rest, math.max(seeking.EVENTS_PER_COMMAND, 3 * walk))
    local part = EventList.read(list, position + EventList.count_in(elements), events)
    local found = EventList.count_in(part)
    for i = 1, #part do elements[length + i], bytes = part[i], bytes + #part[i] end
    length, rest, seeking.cost = length + #part, rest - events, seeking.cost + walk + found
  until rest == 0 or found < events or bytes >= seeking.BYTES_PER_READ
  seeking.bytes = seeking.bytes + bytes
  return elements
end

-- The same for the waiting events.
local function read_waiting(lane, position, wanted)
  return read_events(lane, lane.queue, lane.kept_events + position, lane.kept_events + lane.waiting_events, wanted)
end

-- Iterates over the metadata of the waiting events from a position on. The caller will probably take `expected` of them.
local function waiting_from(lane, position, expected)
  local elements, index = {}, 0
  return function()
    if position >= lane.waiting_events then return nil end
    if index >= EventList.count_in(elements) then
      -- Reading a large body costs more than walking to the next event.
      local has_met_large = seeking.bytes >= seeking.BYTES_PER_READ and position < seeking.EVENTS_PER_UNIT
      local is_large = has_met_large or average_bytes(lane) > seeking.LARGE_BYTES
      elements = is_large and {waiting_metadata(lane, position)} or read_waiting(lane, position, expected)
      index, expected = 0, 2 * expected
    end
    local metadata = EventList.event_in(elements, index)
    position, index = position + 1, index + 1
    return metadata or nil
  end
end
