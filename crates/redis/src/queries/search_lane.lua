-- Searches the waiting events of a lane for an id or a contact. One bounded step.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@include lanes/seek
local lane, value, found = lanes[1], args.value, {}
local position = first_from(lane, args.from)
if position >= lane.waiting_events then return search_reply{} end
local elements, find = read_waiting(lane, position, args.limit), string.find
local searched = math.floor(EventList.count_in(elements))
for index = 0, searched - 1 do
  local metadata = EventList.event_in(elements, index)
  local event = find(metadata, value, 1, true) and read_metadata(metadata)
  if event and (args.is_contact and event.contact or event.id) == value and (args.finds_erased or not is_erased(event)) then
    found[#found + 1] = metadata
  end
end
local left, rest = lane.waiting_events - position - searched, nil
if searched > 0 and left > 0 then
  local last = EventList.event_in(elements, searched - 1)
  rest = rest_reply{lane = lane_name(lane), from = seq_of(last) + 1, events = left}
end
return search_reply{found = found, searched = searched, rest = rest}
