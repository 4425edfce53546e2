-- Finds the records of the events with the next numbers.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries drops
--@keys lane queue
--@include lanes/seek logs/old_rows scripts/all_lanes
--@constants ROW_SEQ DROP_SEQ
local ELEMENTS_PER_STEP = 100
local endpoint, after, limit = endpoints[1], args.after, args.limit
local wanted = math.min(limit, endpoint.last_seq - after)
local found = 0

-- Returns the waiting events of all lanes with these numbers, or the first one behind them.
local function find_waiting()
  local waiting = {}
  for _, lane in ipairs(endpoint.lanes) do
    for metadata in waiting_from(lane, first_from(lane, after + 1), math.ceil(limit / #lanes) + 1) do
      waiting[#waiting + 1] = metadata
      if seq_of(metadata) > after + limit then break end
      found = found + 1
    end
  end
  return waiting
end

-- Begins the search of a list from its end. `seq_in` returns the number of the event in an element.
local function new_search(list, seq_in)
  return {list = list, seq_in = seq_in, left = call('LLEN', list), selected = {}, first_seq = math.huge}
end

-- Examines the next elements, unless all events are found. Returns whether it did.
local function advance(search)
  if search.left == 0 or found >= wanted then return false end
  local elements = call('LRANGE', search.list, math.max(0, search.left - ELEMENTS_PER_STEP), search.left - 1)
  for i = #elements, 1, -1 do
    local seq = search.seq_in(elements[i])
    local ends_event = seq > after and not is_failure(elements[i])
    if ends_event and seq <= after + limit then
      search.selected[#search.selected + 1], found = elements[i], found + 1
    elseif ends_event and seq < search.first_seq then
      search.first_behind, search.first_seq = elements[i], seq
    end
  end
  search.left = search.left - #elements
  return true
end

local function results_of(search)
  search.selected[#search.selected + 1] = search.first_behind
  return search.selected
end

OldRows.move(endpoint)
local waiting = find_waiting()
local recent = new_search(endpoint.log, function(row) return tonumber(string.match(row, ROW_SEQ)) end)
local summaries = new_search(endpoint.log_summaries, OldRows.row_seq)
local drops = new_search(endpoint.drops, function(drop) return tonumber(string.match(drop, DROP_SEQ)) end)
-- Drops and rows are searched side by side, so that finding a drop does not take reading all later deliveries.
repeat
  local has_drops = advance(drops)
  local has_rows = advance(recent) or advance(summaries)
until not has_drops and not has_rows
return history_reply{
  last_seq = endpoint.last_seq, waiting = waiting, recent = results_of(recent), summaries = results_of(summaries),
  drops = results_of(drops), event_types = PackedSummary.log_types(endpoint),
}
