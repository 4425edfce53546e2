-- Records deliveries in the usual case: the lane continues, ends its turn or becomes idle. The results are those of
-- `commit`, which covers all cases. Most commits are usual ones, and this script has only the functions and tables that
-- they need. Redis creates these on each call, so a call with a single lane takes a quarter less time than `commit`.
--
-- KEYS     per lane the keys of its endpoint, attempts log and queue; then the keys that lanes share: those of each
--          partition, as in `partition_at`, and the hash of each workspace
-- ARGV[3]  per lane the record `delivery`
-- ARGV[4…] per lane the row for the attempts log
-- Returns the same as `commit`. A result is empty if the case is not the usual one. Then nothing was written.
--
--@flags allow-oom
--@constants PARTITION_KIND QUEUE_PREFIX METADATA_SEQ WAITING_EVENTS_FIELD
--@include time policy states attempts_log statistics next_events
--@records endpoint lane attempt delivery commit_result lease step
local lease_end_ms = now + policy.lease_ms
local LANES = #ARGV - 3
local LANE_NAME_AT = #KEYS[3 * LANES + 1] - #PARTITION_KIND + #QUEUE_PREFIX + 1
local EMPTY, NEXT = make_commit_result(STEP_IDLE, 0, 0, 0, 0), make_commit_result(STEP_NEXT, 0, 0, 0, 0)
local partitions, entitled = {}, {}

-- The partition whose keys begin at this position.
local function partition_at(first)
  partitions[first] = partitions[first] or {
    key = KEYS[first], due_healthy = KEYS[first + 1], journal = KEYS[first + 2], bodies = KEYS[first + 3],
    body_uses = KEYS[first + 4], visits = KEYS[first + 5], deliveries = 0, unwritten = policy.archives == 1 and {},
  }
  return partitions[first]
end

-- Whether the workspace's plan includes webhooks.
local function is_entitled(workspace)
  if entitled[workspace] == nil then entitled[workspace] = includes_webhooks(call('HGET', workspace, 'plan')) end
  return entitled[workspace]
end

local function commit_delivery(position, request, endpoint_key, log, queue)
  local partition = partition_at(request.partition_at)
  local due_healthy, lane_id = partition.due_healthy, request.lane_id
  local records = policy.archives == 1 and call('HMGET', endpoint_key, 'record', lane_id, 'log_removed')
    or call('HMGET', endpoint_key, 'record', lane_id)
  local endpoint, lane = read_endpoint(records[1]), read_lane(records[2])
  local waiting_events, kept_events = lane.waiting_events - 1, lane.kept_events + 1
  -- An attempt begins with its fencing token.
  local is_usual = lane.attempt == request.attempt and lane.pool == HEALTHY and lane.followers == 0
    and lane.state == LEASED and endpoint.is_enabled == 1 and endpoint.is_restricted == 0 and endpoint.generations == 1
    and call('LLEN', queue) == 2 * (kept_events + waiting_events)
    and (waiting_events == 0 or is_entitled(KEYS[request.workspace_at]))
  if not is_usual then return '' end

  lane.endpoint = {
    key = endpoint_key, log = log, shares_bodies = endpoint.shares_bodies, removed_rows = records[3] or 0,
    workspace = {key = KEYS[request.workspace_at], partition = partition},
  }
  if kept_events > KEPT_MAX then
    delete_oldest(lane.endpoint, queue, kept_events - policy.log_payloads)
    kept_events = policy.log_payloads
  end
  local result, lease, delivered = EMPTY, '', read_attempt(request.attempt)
  if waiting_events == 0 then
    call('ZREM', due_healthy, string.sub(queue, LANE_NAME_AT))
    lane.state, lane.due_ms, lane.attempt = IDLE, 0, NO_ATTEMPT
  elseif request.wants_next == 0 then
    call('ZADD', due_healthy, now_text, string.sub(queue, LANE_NAME_AT))
    lane.state, lane.due_ms, lane.attempt = READY, now, NO_ATTEMPT
    result = make_commit_result(STEP_READY, 0, 0, 0, 0)
  else
    -- If the lane has all later events of its endpoint, their numbers have no gaps.
    local seq = delivered.seq + waiting_events == endpoint.last_seq and delivered.seq + 1
      or tonumber(string.match(call('LINDEX', queue, decimal(2 * kept_events)), METADATA_SEQ))
    if lane.due_ms < lease_end_ms - policy.lease_renewal_ms then
      call('ZADD', due_healthy, decimal(lease_end_ms), string.sub(queue, LANE_NAME_AT))
      lane.due_ms = lease_end_ms
    end
    lane.attempt, lane.enable_epoch = make_attempt(delivered.token, seq, 1, 1), endpoint.enable_epoch
    lane.failures_at_lease = endpoint.counted_failures
    result = NEXT
    lease = make_lease(lane.attempt, lane.enable_epoch, HEALTHY, endpoint.config_version, kept_events, waiting_events)
  end
  lane.waiting_events, lane.waiting_bytes = waiting_events, math.max(0, lane.waiting_bytes - request.body_bytes)
  lane.kept_events, lane.is_tried, lane.last_commit = kept_events, 0, request.attempt .. result
  lane.delivered_below = delivered.seq + 1
  count_attempt(lane, request.duration_bucket, false, false)
  local has_old_rows = add_row(lane.endpoint, now - request.ended_ago_ms, 0, ARGV[3 + position])
  call('HSET', endpoint_key, lane_id, pack_lane(lane))
  partition.deliveries = partition.deliveries + 1
  if result == NEXT and request.events_to_read > 0 then
    lane.queue = queue
    read_next_events(position, lane, request.events_to_read)
  end
  return result .. lease, has_old_rows
end

-- If an error ends the work on a lane, the others continue. `commit` repeats it and reports the error.
local results, long_logs, at = {}, {}, 1
for i = 1, LANES do
  local request, is_ok, result, has_old_rows
  request, at = read_delivery(ARGV[3], at)
  local endpoint_key, log, queue = KEYS[3 * i - 2], KEYS[3 * i - 1], KEYS[3 * i]
  is_ok, result, has_old_rows = pcall(commit_delivery, i, request, endpoint_key, log, queue)
  results[i] = is_ok and result or ''
  if is_ok and has_old_rows then long_logs[#long_logs + 1] = i end
end
for _, partition in pairs(partitions) do
  if partition.unwritten then write_journal(partition, partition.unwritten) end
  if partition.deliveries > 0 then call('HINCRBY', partition.key, WAITING_EVENTS_FIELD, decimal(-partition.deliveries)) end
end
return {results, long_logs, now_text, next_events, next_bodies}
