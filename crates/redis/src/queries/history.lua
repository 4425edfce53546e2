-- Finds out what became of the events with the next numbers.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries drops
--@keys lane queue
--@include queue old_rows all_lanes
--@constants ROW_SEQ DROP_SEQ
local endpoint, after, limit = endpoints[1], args.after, args.limit
local wanted = math.min(limit, endpoint.last_seq - after)
local found = 0

-- Returns the waiting events of all lanes with these numbers, or the first one behind them.
local function find_waiting()
  local waiting = {}
  for _, lane in ipairs(endpoint.lanes) do
    local low, high = 0, lane.waiting_events
    while low < high do
      local middle = math.floor((low + high) / 2)
      local metadata = waiting_metadata(lane, middle)
      if metadata and seq_of(metadata) <= after then low = middle + 1 else high = middle end
    end
    for index = low, lane.waiting_events - 1 do
      local metadata = waiting_metadata(lane, index)
      if not metadata then break end
      waiting[#waiting + 1] = metadata
      if seq_of(metadata) > after + limit then break end
      found = found + 1
    end
  end
  return waiting
end

-- Searches a list from its end until all events are found. `seq_in` returns the number of the event in an element.
local function search(list, seq_in)
  local selected, first_behind, first_seq = {}, nil, math.huge
  local last = call('LLEN', list) - 1
  while last >= 0 and found < wanted do
    local elements = call('LRANGE', list, math.max(0, last - 499), last)
    for i = #elements, 1, -1 do
      local seq = seq_in(elements[i])
      local ends_event = seq > after and not is_failure(elements[i])
      if ends_event and seq <= after + limit then
        selected[#selected + 1], found = elements[i], found + 1
      elseif ends_event and seq < first_seq then
        first_behind, first_seq = elements[i], seq
      end
    end
    last = last - #elements
  end
  selected[#selected + 1] = first_behind
  return selected
end

move_old_rows(endpoint)
local waiting = find_waiting()
local recent = search(endpoint.log, function(row) return tonumber(string.match(row, ROW_SEQ)) end)
local summaries = search(endpoint.log_summaries, row_seq)
local drops = search(endpoint.drops, function(drop) return tonumber(string.match(drop, DROP_SEQ)) end)
return history_reply{
  last_seq = endpoint.last_seq, waiting = waiting, recent = recent, summaries = summaries, drops = drops,
  event_types = log_types(endpoint),
}
