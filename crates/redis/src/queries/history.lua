-- Finds out what became of the events with the next numbers.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  only events with a higher number
-- ARGV[6]  how many numbers
-- Returns {} (the endpoint does not exist), {`changed`} (read the lane generations and call again), or {`exists`, number of
--         the last event, metadata of waiting events, recent rows of the attempts log, old ones, drops, the field `log_types`}. If
--         no event with one of these numbers is known, the first known ones behind them are returned.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries drops
--@keys lane queue
--@include queue old_rows
--@constants ROW_SEQ DROP_SEQ
local endpoint, after, limit = endpoints[1], tonumber(ARGV[5]), tonumber(ARGV[6])
if not exists(endpoint) then return {} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed'} end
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
      if seq <= after or is_failure(elements[i]) then
        -- Not the end of a wanted event.
      elseif seq <= after + limit then
        selected[#selected + 1], found = elements[i], found + 1
      elseif seq < first_seq then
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
return {'exists', endpoint.last_seq, waiting, recent, summaries, drops, log_types(endpoint)}
