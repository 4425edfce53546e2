-- Finds the event that a move takes next. The rules are those of `store::moves`. All lanes of the endpoint must be loaded.
--@include lanes/queue health/health
local Moves = {}

-- Sets the lane's `last_event`, which is nil if no event waits.
function Moves.read_last_event(lane)
  lane.last_event = nil
  if lane.waiting_events > 0 then lane.last_event = read_metadata(EventList.metadata(lane.queue, -1)) end
end

-- Returns the lanes of the older generations that have events, each with its `last_event`. Returns none while the move must
-- wait for a retry. It also does if something other than Recadero has changed a list, because the order of the events is unknown.
function Moves.sources(endpoint)
  if endpoint.generations <= 1 then return {} end
  local generations, sources, has_failed_head = Generations.of(endpoint), {}, false
  for _, lane in ipairs(endpoint.lanes) do
    if not is_complete(lane) then return {} end
    -- The migration from format 1 leaves kept events in lanes that have never sent. A moved event would take their place.
    if lane.kept_events > 0 and Generations.number_of(lane) > generations[1].number then return {} end
    if lane.waiting_events > 0 and Generations.number_of(lane) ~= generations[#generations].number then
      Moves.read_last_event(lane)
      sources[#sources + 1] = lane
      has_failed_head = has_failed_head or Health.has_failed_head(lane)
    end
  end
  local adds_lanes = generations[#generations].lanes > generations[1].lanes
  if has_failed_head and adds_lanes and may_send(endpoint) then return {} end
  return sources
end

-- Returns the source that has the event with the highest number, or nil.
function Moves.next_source(sources)
  local found, highest = nil, 0
  for i = 1, #sources do
    local event = sources[i].last_event
    if event and event.seq > highest then found, highest = sources[i], event.seq end
  end
  return found
end

-- Whether the last event of a lane is neither a head that was leased nor a follower.
function Moves.can_move_from(lane) return lane.attempt == NO_ATTEMPT or lane.waiting_events > 1 + lane.followers end

-- Whether a move can continue now, or after an attempt that is in progress.
function Moves.is_due(endpoint)
  local source = Moves.next_source(Moves.sources(endpoint))
  return source ~= nil and (Moves.can_move_from(source) or is_leased(source))
end
