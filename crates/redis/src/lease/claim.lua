-- Leases lanes.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies visits
--@keys workspace key configs
--@keys endpoint key
--@keys lane queue
--@records place claim_request endpoint lane attempt lease
--@constants METADATA_SEQ FIRST_ROUTING_VERSION ELEMENTS_PER_EVENT
--@include scripts/time scripts/policy lanes/states scripts/names lanes/shared_bodies
local claims, entitled, routing_versions = {}, {}, {}

-- Reads a workspace's entries of `entitled` and `routing_versions`, unless they are there.
local function read_workspace_once(key)
  if routing_versions[key] then return end
  local fields = call('HMGET', key, 'plan', 'routing_version')
  local plan, routing_version = unpack(fields, 1, 2)
  entitled[key], routing_versions[key] = includes_webhooks(plan), routing_version or FIRST_ROUTING_VERSION
end

-- Leases a lane on the fast path: it is ready, and nothing restricts it. Otherwise returns nil, and has written nothing.
local function claim_ready(partition_at, workspace_at, endpoint_at, lane_at, lane_id, request)
  local key, queue = KEYS[endpoint_at], KEYS[lane_at + LANE_QUEUE]
  local records = call('HMGET', key, 'record', lane_id)
  local record = whole_lane(records[2])
  local state, pool, attempt, due_ms, waiting_events, kept_events =
    fields_of_lane(record, 'state pool attempt due_ms waiting_events kept_events')
  local is_enabled, enable_epoch, config_version, counted_failures, is_restricted =
    fields_of_endpoint(whole_endpoint(records[1]), 'is_enabled enable_epoch config_version counted_failures is_restricted')
  local is_ready = state == READY and pool == HEALTHY and attempt == NO_ATTEMPT and due_ms > 0 and due_ms <= now
  if not is_ready or is_enabled == 0 or is_restricted == 1 then return nil end
  read_workspace_once(KEYS[workspace_at])
  if not entitled[KEYS[workspace_at]] then return nil end

  -- The list must end behind its only event. Reading one element more shows that without a further command.
  local first = ELEMENTS_PER_EVENT * kept_events
  local head = call('LRANGE', queue, decimal(first), decimal(first + ELEMENTS_PER_EVENT))
  local length = waiting_events == 1 and first + #head or call('LLEN', queue)
  if #head < ELEMENTS_PER_EVENT or length ~= ELEMENTS_PER_EVENT * (kept_events + waiting_events) then return nil end
  local token, known_version, known_routing = fields_of_claim_request(request, 'token known_version known_routing')
  local shared_body = head[2] == '' and shared_body_of({bodies = KEYS[partition_at + PARTITION_BODIES]}, head[1])
  local routing_version = routing_versions[KEYS[workspace_at]]
  local is_known = known_version == config_version and (known_routing == routing_version or known_routing == '')
  local config = not is_known and call('HGET', KEYS[workspace_at + WORKSPACE_CONFIGS], endpoint_id({key = key}))

  attempt = make_attempt(token, tonumber(string.match(head[1], METADATA_SEQ)), 1, 1)
  call('ZADD', KEYS[partition_at + PARTITION_DUE_HEALTHY], decimal(now + policy.lease_ms), name_of_queue(queue))
  call('HSET', key, lane_id, with_lane(record, {
    state = LEASED, attempt = attempt, due_ms = now + policy.lease_ms, enable_epoch = enable_epoch,
    failures_at_lease = counted_failures,
  }))
  return claim_reply{
    result = CLAIM_LEASED, lease = make_lease(attempt, enable_epoch, HEALTHY, config_version, kept_events, waiting_events),
    metadata = head[1], body = head[2], shared_body = shared_body, config = config, routing_version = config and routing_version,
    due_ms = decimal(due_ms),
  }
end

-- The positions of the other lanes in the call, and where their places begin.
local others, place_of, place_at = {}, {}, 1
for i, request in ipairs(args.requests) do
  local partition_at, workspace_at, endpoint_at, lane_at, lane_id, behind =
    fields_of_place(args.places, 'partition_at workspace_at endpoint_at lane_at lane_id', place_at)
  claims[i] = args.tries_fast_path and claim_ready(partition_at, workspace_at, endpoint_at, lane_at, lane_id, request)
  if not claims[i] then others[#others + 1], place_of[i] = i, place_at end
  place_at = behind
end
if #others == 0 then return claims end

-- All cases. Redis creates the functions of these files only if it gets here.
--@records commit_result step
--@include scripts/places lease/lease lanes/subscription lanes/release lease/retry

-- Returns the time of the retry that the last commit scheduled for the head, or 0. The lane may have become ready before
-- that, because the event was no longer wanted.
local function scheduled_retry(lane)
  if lane.is_tried == RETRIED_EARLY or not retry_number(lane) then return 0 end
  return read_commit_result(lane.last_commit, #lane.attempt + 1).retry_at_ms
end

local function claim(lane, request)
  local endpoint = lane.endpoint
  if not exists(endpoint) then
    call('ZREM', endpoint.workspace.partition.due_healthy, lane_name(lane))
    call('ZREM', endpoint.workspace.partition.due_suspect, lane_name(lane))
    return claim_reply{result = CLAIM_UNAVAILABLE}
  end
  local is_due = lane.due_ms > 0 and lane.due_ms <= now and lane.state ~= HELD
  local is_repeat = token_of(lane.attempt) == request.token
  local is_free = is_due and (lane.due_ms <= request.takeover_until_ms or token_of(lane.attempt) == NO_TOKEN)
  if not is_free and not is_repeat then return claim_reply{result = CLAIM_UNAVAILABLE} end
  local lost_lease_ms = token_of(lane.attempt) == NO_TOKEN and 0 or policy.lease_ms
  local was_due_ms = not is_repeat and decimal(lane.due_ms - lost_lease_ms)
  local retry_at_ms = scheduled_retry(lane)
  local is_early = retry_at_ms > now and wants_head(config_of(endpoint), lane)
  local step, due_ms = Health.admit(lane, not is_early, is_repeat)
  if step == STEP_HELD then return claim_reply{result = CLAIM_HELD} end
  if step == STEP_NEXT and is_early then
    step, due_ms = STEP_WAITING, retry_at_ms
    set_state(lane, WAITING, retry_at_ms)
  end
  if step == STEP_WAITING then
    end_lease(lane)
    return claim_reply{result = CLAIM_WAITING, wait_ms = due_ms - now}
  end
  if not is_complete(lane) then recount(lane) end
  local metadata, body = EventList.get(lane.queue, lane.kept_events)
  if not body then
    repair_missing_head(lane)
    return claim_reply{result = CLAIM_UNAVAILABLE}
  end
  lease_head(lane, request.token, seq_of(metadata))
  read_workspace_once(endpoint.workspace.key)
  local routing_version = routing_versions[endpoint.workspace.key]
  local is_known = request.known_version == endpoint.config_version
    and (request.known_routing == routing_version or request.known_routing == '')
  return claim_reply{
    result = CLAIM_LEASED, lease = lease_of(lane), metadata = metadata, body = body,
    shared_body = shared_body_of(endpoint.workspace.partition, metadata),
    config = not is_known and config_of(endpoint), routing_version = not is_known and routing_version, due_ms = was_due_ms,
  }
end

-- All are loaded first, because a claim can load the other lanes of its endpoint, without their keys.
for _, i in ipairs(others) do load_lane(place_of[i]) end
for n, i in ipairs(others) do claims[i] = claim(lanes[n], read_claim_request(args.requests[i])) end
save_and_release()
return claims
