-- A list of events, such as a lane's `queue` or `kept`. Each event is two elements: its metadata, and then its body.
--
-- These functions count in events. The first has the position 0, and the last also -1. The fast path calculates with
-- `ELEMENTS_PER_EVENT` instead, because Redis would create the functions on each call.
--@include scripts/time scripts/policy scripts/chunks
--@constants ELEMENTS_PER_EVENT
local EventList = {}

-- Returns the number of events. It has a fraction if something other than Recadero has removed an element.
function EventList.count(list) return call('LLEN', list) / ELEMENTS_PER_EVENT end

function EventList.metadata(list, position) return call('LINDEX', list, decimal(ELEMENTS_PER_EVENT * position)) end

function EventList.body(list, position) return call('LINDEX', list, decimal(ELEMENTS_PER_EVENT * position + 1)) end

-- Returns the elements of up to `count` events from a position on. `count` is at least 1.
function EventList.read(list, position, count)
  local first = ELEMENTS_PER_EVENT * position
  return call('LRANGE', list, decimal(first), decimal(first + ELEMENTS_PER_EVENT * count - 1))
end

-- Returns the number of events in elements that were read.
function EventList.count_in(elements) return #elements / ELEMENTS_PER_EVENT end

-- Returns metadata and body of the event at a position of such elements, or nil.
function EventList.event_in(elements, position)
  local first = ELEMENTS_PER_EVENT * position + 1
  return elements[first], elements[first + 1]
end

-- Returns metadata and body of one event, or nil.
function EventList.get(list, position) return EventList.event_in(EventList.read(list, position, 1), 0) end

function EventList.replace(list, position, metadata, body)
  call('LSET', list, ELEMENTS_PER_EVENT * position, metadata)
  call('LSET', list, ELEMENTS_PER_EVENT * position + 1, body)
end

function EventList.push_front(list, metadata, body) call('LPUSH', list, body, metadata) end

function EventList.push_back(list, metadata, body) call('RPUSH', list, metadata, body) end

-- Takes the first event out of the list. Returns its metadata and body.
function EventList.take_first(list) return EventList.event_in(call('LPOP', list, ELEMENTS_PER_EVENT), 0) end

-- Moves the first events to the end of another list.
function EventList.move_first(list, count, other)
  for _ = 1, ELEMENTS_PER_EVENT * count do call('LMOVE', list, other, 'LEFT', 'RIGHT') end
end

-- Moves the last event to the front of another list.
function EventList.move_last(list, other)
  for _ = 1, ELEMENTS_PER_EVENT do call('LMOVE', list, other, 'RIGHT', 'LEFT') end
end

function EventList.delete_first(list, count) call('LTRIM', list, ELEMENTS_PER_EVENT * count, -1) end

-- Deletes events from a position on. Redis removes from the middle of a list only by value. So either these events are
-- overwritten first, or those before them are put back, whichever are fewer.
function EventList.delete(list, position, count)
  if position > count then
    for i = position, position + count - 1 do EventList.replace(list, i, 'removed', 'removed') end
    call('LREM', list, ELEMENTS_PER_EVENT * count, 'removed')
    return
  end
  local front = position > 0 and EventList.read(list, 0, position) or {}
  EventList.delete_first(list, position + count)
  local reversed = {}
  for i = 1, #front do reversed[i] = front[#front + 1 - i] end
  call_with_all('LPUSH', list, reversed)
end

function EventList.delete_last(list) call('LTRIM', list, 0, -ELEMENTS_PER_EVENT - 1) end

-- Deletes what is left of the first event if the list has lost an element.
function EventList.delete_fragment(list)
  if call('LLEN', list) % ELEMENTS_PER_EVENT ~= 0 then call('LPOP', list) end
end
