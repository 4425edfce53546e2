-- Reduces the backlog and the dropped list of an endpoint.
--@include dropped/dropped lanes/backlog memory_pressure/borrowing lanes/release

-- Removes up to `limit` events, until the endpoint is within both maximums. `limited` is the result of `limited_lanes`. With
-- `only_borrowed`, what is within the plain limits stays.
local function reduce_backlog(endpoint, limited, limit, events_max, bytes_max, only_borrowed)
  local function never() return false end
  local function always() return true end
  local function exceeds_bytes()
    return stored_bytes(endpoint, limited) > bytes_max and (not only_borrowed or exceeds_plain_limits(endpoint, limited))
  end
  local function can_delete_dropped()
    return DroppedList.of(endpoint).events > 0 and (not only_borrowed or stored_bytes(endpoint, limited) > policy.backlog_bytes)
  end
  local events_before, bytes_before = sum_backlog(limited), stored_bytes(endpoint, limited)

  local for_events =
    Dropped.drop_oldest(limited, math.min(limit, events_before - events_max), 'backlog_events', true, always, never)
  local deleted = 0
  while for_events + deleted < limit and can_delete_dropped() and exceeds_bytes() do
    if Dropped.delete_oldest(endpoint) then deleted = deleted + 1 end
  end
  local for_bytes = 0
  if not can_delete_dropped() then
    for_bytes = Dropped.drop_oldest(limited, limit - for_events - deleted, 'backlog_bytes', false, exceeds_bytes, never)
  end
  local freed_bytes = bytes_before - stored_bytes(endpoint, limited)
  set_bounds(endpoint, endpoint.lanes)
  save_and_release()
  return trim_reply{
    has_more = for_events + deleted + for_bytes >= limit, for_events = for_events, for_bytes = for_bytes,
    freed_bytes = freed_bytes, emptied = emptied_lanes, ready = ready_lanes, deleted = deleted,
  }
end
