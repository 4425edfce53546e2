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
local searched = 0
for i = 1, #elements - 1, 2 do
  searched = searched + 1
  local event = find(elements[i], value, 1, true) and read_metadata(elements[i])
  if event and (args.is_contact and event.contact or event.id) == value and (args.finds_erased or not is_erased(event)) then
    found[#found + 1] = elements[i]
  end
end
local left, rest = lane.waiting_events - position - searched, nil
if searched > 0 and left > 0 then
  rest = rest_reply{lane = lane_name(lane), from = seq_of(elements[2 * searched - 1]) + 1, events = left}
end
return search_reply{found = found, searched = searched, rest = rest}
