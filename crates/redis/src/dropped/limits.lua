-- Reduces the backlog and the dropped list of an endpoint.
--@include dropped/oldest lanes/backlog memory_pressure/borrowing lanes/release

-- Removes up to `limit` events, until the endpoint is within both maximums. `limited` is the result of `limited_lanes`. With
-- `only_borrowed`, what is within the plain limits stays.
local function reduce_backlog(endpoint, limited, limit, events_max, bytes_max, only_borrowed)
  local function never() return false end
  local function always() return true end
  local events_before, bytes_before = sum_backlog(limited), stored_bytes(endpoint, limited)
  local for_events = Oldest.drop(limited, math.min(limit, events_before - events_max), 'backlog_events', true, always, never)

  local list = DroppedList.of(endpoint)
  local waiting_events, waiting_bytes = sum_backlog(limited)
  local function must_delete_dropped()
    local bytes = waiting_bytes + list.bytes
    return list.events > 0 and bytes > bytes_max and (not only_borrowed or bytes > policy.backlog_bytes)
  end
  local deleted = 0
  while for_events + deleted < limit and must_delete_dropped() do
    deleted = deleted + Dropped.delete_oldest(endpoint, limit - for_events - deleted, must_delete_dropped)
  end

  local function must_drop_waiting(_, total)
    local events, bytes = waiting_events - total.events, waiting_bytes + list.bytes - total.bytes
    return bytes > bytes_max and (not only_borrowed or events > policy.backlog_events or bytes > policy.backlog_bytes)
  end
  local for_bytes = Oldest.drop(limited, limit - for_events - deleted, 'backlog_bytes', false, must_drop_waiting, never)
  local freed_bytes = bytes_before - stored_bytes(endpoint, limited)
  set_bounds(endpoint, endpoint.lanes)
  save_and_release()
  return trim_reply{
    has_more = for_events + deleted + for_bytes >= limit, for_events = for_events, for_bytes = for_bytes,
    freed_bytes = freed_bytes, emptied = emptied_lanes, ready = ready_lanes, deleted = deleted,
  }
end
