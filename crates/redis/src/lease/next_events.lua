-- The next events of lanes that a commit has leased again. They come with its reply, which saves a round trip.
--@include scripts/time lanes/shared_bodies
--@constants ELEMENTS_PER_EVENT

-- `next_events` has the position of a lane in the call and its events, for each lane. `next_bodies` has the shared bodies.
local next_events, next_bodies, body_positions = {}, {}, {}

-- Returns metadata and body of each event. In place of a shared body stands its position in `next_bodies`, from 1.
local function events_from_head(endpoint, queue, kept_events, count)
  local first = ELEMENTS_PER_EVENT * kept_events
  local elements = call('LRANGE', queue, decimal(first), decimal(first + ELEMENTS_PER_EVENT * count - 1))
  for i = 1, endpoint.shares_bodies == 1 and #elements or 0, ELEMENTS_PER_EVENT do
    local bodies, body_id = endpoint.workspace.partition.bodies, string.match(elements[i], METADATA_BODY_ID)
    if body_id ~= NO_SHARED_BODY then
      local name = bodies .. body_id
      if not body_positions[name] then
        next_bodies[#next_bodies + 1] = call('HGET', bodies, body_id) or ''
        body_positions[name] = #next_bodies
      end
      elements[i + 1] = body_positions[name]
    end
  end
  return elements
end

-- The commit has succeeded even if this fails. The caller then claims the lane, which reports the cause.
local function read_next_events(position, endpoint, queue, kept_events, count)
  local is_read, elements = pcall(events_from_head, endpoint, queue, kept_events, count)
  if is_read then next_events[#next_events + 1] = next_events_reply{position = position, elements = elements} end
end
