-- The backlog of an endpoint: the waiting events in all of its lanes.
--@include lanes/queue dropped/dropped_list health/health spill/spill

-- Stores the exact backlog of an endpoint as its upper bound. An append only increases the bound.
local function set_bounds(endpoint, some_lanes)
  local events, bytes = sum_backlog(some_lanes)
  endpoint.events_bound, endpoint.bytes_bound = events, bytes + DroppedList.of(endpoint).bytes
  endpoint.changed = true
end

-- Whether an endpoint's backlog is evicted under memory pressure: it is disabled or failing, or all attempts to it fail.
-- All of its lanes must be loaded.
local function is_inactive(endpoint)
  if endpoint.is_enabled == 0 then return true end
  if endpoint.is_restricted == 1 and Health.of(endpoint).is_probing == 1 then return true end
  local has_events = false
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state ~= IDLE and Generations.is_oldest(lane) then
      if lane.pool == HEALTHY then return false end
      has_events = true
    end
  end
  return has_events
end

-- Whether an endpoint that is behind could lose events for that. All of its lanes must be loaded.
local function can_be_behind(endpoint)
  return policy.evict_behind == 1 and sum_backlog(endpoint.lanes) > 0 and may_send(endpoint) and not is_inactive(endpoint)
    and not Spill.protects(endpoint)
end

-- Returns when the oldest waiting event of an endpoint was received, or 0.
local function oldest_event_ms(endpoint)
  local oldest = 0
  for _, lane in ipairs(endpoint.lanes) do
    local metadata = lane.waiting_events > 0 and waiting_metadata(lane, 0)
    local at_ms = metadata and read_metadata(metadata).at_ms
    if at_ms and (oldest == 0 or at_ms < oldest) then oldest = at_ms end
  end
  if oldest == 0 and Spill.events(endpoint) > 0 then return Spill.since_ms(endpoint) end
  return oldest
end
