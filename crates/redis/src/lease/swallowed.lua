-- Records the events that were swallowed. The rules are those of `reporting::swallowed`.
--@include lanes/queue dropped/drop_warnings
--@records swallowed
--@constants SHOWN_FOR_MS RESEND_IN_DOUBT_MS RECEIVED_PREFIX

-- The request had the head of the lane, and the followers of its batch.
local function record_swallowed(lane, request)
  -- A process of 0.6.0 would word the warning as one of dropped events, and its resends would not end the period.
  if policy.has_reports == 0 then return end
  local endpoint = lane.endpoint
  local swallowed = read_swallowed(call('HGET', endpoint.key, 'swallowed'))
  local is_missing = swallowed.resent_ms == 0 and now < swallowed.last_ms + SHOWN_FOR_MS
  if not is_missing and now >= swallowed.resent_ms + RESEND_IN_DOUBT_MS then
    swallowed.since_ms, swallowed.until_ms, swallowed.warned_ms = math.huge, 0, 0
  end
  for position = 0, request.batch and request.batch.followers or 0 do
    local event = read_metadata(waiting_metadata(lane, position))
    local first_ms = tonumber(string.match(' ' .. event.unknown, ' ' .. RECEIVED_PREFIX .. '(%d+)')) or event.at_ms
    swallowed.since_ms = math.min(swallowed.since_ms, first_ms)
    swallowed.until_ms = math.max(swallowed.until_ms, event.at_ms + 1)
  end
  swallowed.last_ms, swallowed.resent_ms, swallowed.warned_ms = now, 0, math.min(swallowed.warned_ms, now)
  if DropWarnings.may_warn(swallowed.warned_ms) then
    swallowed.warned_ms = now
    DropWarnings.send(endpoint, 'swallowed', 'dropped', '')
  end
  call('HSET', endpoint.key, 'swallowed', pack_swallowed(swallowed))
end
