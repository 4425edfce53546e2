-- Records deliveries on the fast path: the lane continues, ends its turn or becomes idle. The results and the data are those of
-- `commit`, which covers all cases. Most commits fit the fast path, and this script has only the functions and tables that they
-- need, because Redis creates these on each call.
--
--@flags allow-oom
--@keys partition key due_healthy journal bodies body_uses visits
--@keys workspace key
--@keys endpoint key log
--@keys lane queue
--@constants METADATA_SEQ WAITING_EVENTS_FIELD ELEMENTS_PER_EVENT
--@include scripts/time scripts/policy lanes/states scripts/names logs/attempts_log logs/statistics lease/next_events
--@records place delivery endpoint lane attempt commit_result lease step

-- The partition and the workspace of the current lane. Their lanes follow each other.
local partition, workspace = nil, nil
local place_at, delivery_at = 1, 1

local function finish_partition()
  if partition.unwritten then write_journal(partition, partition.unwritten) end
  if partition.deliveries > 0 then call('HINCRBY', partition.key, WAITING_EVENTS_FIELD, decimal(-partition.deliveries)) end
end

local function enter(partition_at, workspace_at)
  if not partition or partition.key ~= KEYS[partition_at] then
    if partition then finish_partition() end
    partition = new_partition(partition_at)
    partition.deliveries, partition.unwritten = 0, policy.archives == 1 and {}
  end
  if not workspace or workspace.key ~= KEYS[workspace_at] then workspace = {key = KEYS[workspace_at], partition = partition} end
end

-- Whether the workspace's plan includes webhooks.
local function is_entitled()
  if workspace.is_entitled == nil then workspace.is_entitled = includes_webhooks(call('HGET', workspace.key, 'plan')) end
  return workspace.is_entitled
end

-- Leases a lane for its next event. Returns its attempt, the end of the lease, the record with the endpoint's current epoch
-- and failures, and the record `lease`.
local function lease_next(queue, record, endpoint_record, delivered, due_ms, kept_events, waiting_events)
  local enable_epoch, last_seq, config_version, counted_failures =
    fields_of_endpoint(endpoint_record, 'enable_epoch last_seq config_version counted_failures')
  local token, seq = fields_of_attempt(delivered, 'token seq')
  -- If the lane has all later events of its endpoint, their numbers have no gaps.
  local next_seq = seq + waiting_events == last_seq and seq + 1
    or tonumber(string.match(call('LINDEX', queue, decimal(ELEMENTS_PER_EVENT * kept_events)), METADATA_SEQ))
  if due_ms < now + policy.lease_ms - policy.lease_renewal_ms then
    due_ms = now + policy.lease_ms
    call('ZADD', partition.due_healthy, decimal(due_ms), name_of_queue(queue))
  end
  local attempt = make_attempt(token, next_seq, 1, 1)
  return attempt, due_ms, with_lane(record, {enable_epoch = enable_epoch, failures_at_lease = counted_failures}),
    make_lease(attempt, enable_epoch, HEALTHY, config_version, kept_events, waiting_events)
end

-- Commits the next delivery. Returns its result, and whether the log has too many rows. The result is empty if it does not fit
-- the fast path. Then nothing was written.
local function commit_delivery(position)
  local partition_at, workspace_at, endpoint_at, lane_at, lane_id, behind_place =
    fields_of_place(args.places, 'partition_at workspace_at endpoint_at lane_at lane_id', place_at)
  local delivered, ended_ago_ms, duration_bucket, body_bytes, wants_next, events_to_read, behind_delivery =
    fields_of_delivery(args.deliveries, 'delivered ended_ago_ms duration_bucket body_bytes wants_next events_to_read', delivery_at)
  place_at, delivery_at = behind_place, behind_delivery
  enter(partition_at, workspace_at)
  local key, queue = KEYS[endpoint_at], KEYS[lane_at + LANE_QUEUE]
  local records = policy.archives == 1 and call('HMGET', key, 'record', lane_id, 'log_removed')
    or call('HMGET', key, 'record', lane_id)
  local endpoint_record, record = whole_endpoint(records[1]), whole_lane(records[2])
  local is_enabled, generations, shares_bodies, is_restricted =
    fields_of_endpoint(endpoint_record, 'is_enabled generations shares_bodies is_restricted')
  local state, pool, attempt, due_ms, waiting_events, waiting_bytes, kept_events, hour, followers =
    fields_of_lane(record, 'state pool attempt due_ms waiting_events waiting_bytes kept_events hour followers')
  waiting_events, kept_events = waiting_events - 1, kept_events + 1
  -- An attempt begins with its fencing token.
  local fits_fast_path = attempt == delivered and pool == HEALTHY and followers == 0
    and state == LEASED and is_enabled == 1 and is_restricted == 0 and generations == 1
    and call('LLEN', queue) == ELEMENTS_PER_EVENT * (kept_events + waiting_events)
    and (waiting_events == 0 or is_entitled())
  if not fits_fast_path then return '' end

  local endpoint = {
    key = key, log = KEYS[endpoint_at + ENDPOINT_LOG], workspace = workspace, shares_bodies = shares_bodies,
    removed_rows = records[3] or 0,
  }
  if kept_events > KEPT_MAX then
    delete_oldest(endpoint, queue, kept_events - policy.log_payloads)
    kept_events = policy.log_payloads
  end
  local step, lease = STEP_NEXT, ''
  if waiting_events == 0 then
    call('ZREM', partition.due_healthy, name_of_queue(queue))
    step, state, attempt, due_ms, waiting_bytes = STEP_IDLE, IDLE, NO_ATTEMPT, 0, 0
  elseif wants_next == 0 then
    call('ZADD', partition.due_healthy, now_text, name_of_queue(queue))
    step, state, attempt, due_ms = STEP_READY, READY, NO_ATTEMPT, now
  else
    attempt, due_ms, record, lease = lease_next(queue, record, endpoint_record, delivered, due_ms, kept_events, waiting_events)
  end
  local result = make_commit_result(step, 0, 0, 0, 0)
  local seq = fields_of_attempt(delivered, 'seq')
  hour = with_attempts(key, hour, duration_bucket, 1)
  local has_old_rows = add_row(endpoint, now - ended_ago_ms, 0, args.rows[position])
  call('HSET', key, lane_id, with_lane(record, {
    state = state, attempt = attempt, due_ms = due_ms, waiting_events = waiting_events,
    waiting_bytes = math.max(0, waiting_bytes - body_bytes), kept_events = kept_events, is_tried = 0,
    last_commit = delivered .. result, hour = hour, delivered_below = seq + 1,
  }))
  partition.deliveries = partition.deliveries + 1
  if step == STEP_NEXT and events_to_read > 0 then read_next_events(position, endpoint, queue, kept_events, events_to_read) end
  return result .. lease, has_old_rows
end

-- If an error ends the work on a lane, the others continue. `commit` repeats it and reports the error.
local results, long_logs = {}, {}
for i = 1, #args.rows do
  local is_ok, result, has_old_rows = pcall(commit_delivery, i)
  results[i] = is_ok and result or ''
  if is_ok and has_old_rows then long_logs[#long_logs + 1] = i end
end
finish_partition()
return commits_reply{
  results = results, long_logs = long_logs, now_ms = now_text, next_events = next_events, next_bodies = next_bodies,
}
