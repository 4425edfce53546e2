-- Leases lanes.
--
-- ARGV[4]  per lane the record `claim_request`
-- Returns per lane `held`, `unavailable`, `waiting <ms until it is due>`, or {lease, metadata, body, shared body,
--         configuration}. `lease` is the record `lease`. The shared body is empty if the event has its own, the
--         configuration if the caller has it.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies visits
--@keys workspace key configs
--@keys endpoint key
--@keys lane queue
--@records claim_request commit_result step
--@include lease subscription release retry

-- Returns the time of the retry that the last commit scheduled for the head, or 0. The lane may have become ready before
-- that, because the event was no longer wanted.
local function scheduled_retry(lane)
  if lane.is_tried == RETRIED_EARLY or not retry_number(lane) then return 0 end
  return read_commit_result(lane.last_commit, #lane.attempt + 1).retry_at_ms
end

-- Returns metadata and body of a lane's head, or less if it is missing.
local function read_head(lane)
  local first = 2 * lane.kept_events
  if lane.waiting_events == 1 then
    -- The list must end behind its only event. Reading one element more shows that without a further command.
    local rest = call('LRANGE', lane.queue, decimal(first), decimal(first + 2))
    if #rest == 2 then return rest end
  end
  if not is_complete(lane) then recount(lane) end
  return call('LRANGE', lane.queue, decimal(2 * lane.kept_events), decimal(2 * lane.kept_events + 1))
end

local function claim(lane, request)
  local endpoint = lane.endpoint
  if not exists(endpoint) then
    call('ZREM', endpoint.workspace.partition.due_healthy, lane_name(lane))
    call('ZREM', endpoint.workspace.partition.due_suspect, lane_name(lane))
    return 'unavailable'
  end
  local is_due = lane.due_ms > 0 and lane.due_ms <= now and lane.state ~= HELD
  local is_repeat = token_of(lane.attempt) == request.token
  local is_free = is_due and (lane.due_ms <= request.takeover_until_ms or token_of(lane.attempt) == NO_TOKEN)
  if not is_free and not is_repeat then return 'unavailable' end
  local retry_at_ms = scheduled_retry(lane)
  local is_early = retry_at_ms > now and wants_head(config_of(endpoint), lane)
  local step, due_ms = admit(lane, not is_early, is_repeat)
  if step == STEP_HELD then return 'held' end
  if step == STEP_NEXT and is_early then
    step, due_ms = STEP_WAITING, retry_at_ms
    set_state(lane, WAITING, retry_at_ms)
  end
  if step == STEP_WAITING then
    end_lease(lane)
    return 'waiting ' .. due_ms - now
  end
  local event = read_head(lane)
  if #event < 2 then
    repair_missing_head(lane)
    return 'unavailable'
  end
  lease_head(lane, request.token, seq_of(event[1]))
  local shared_body = shared_body_of(endpoint.workspace.partition, event[1])
  local config = request.config_version ~= endpoint.config_version and config_of(endpoint) or ''
  return {lease_of(lane), event[1], event[2], shared_body, config}
end

local claims, at = {}, 1
for i = 1, #lanes do
  local request
  request, at = read_claim_request(ARGV[4], at)
  claims[i] = claim(lanes[i], request)
end
save_and_release()
return claims
