-- Records the outcomes of attempts, and continues their lanes.
--
-- `record_failure(lane, request)`, `record_split(lane, request)` and `record_recovery(lane, has_failed)` must be defined
-- before. They are nil in the script for groups without a failure.
--@include lease statistics attempts_log release delivered batch_size followers
--@records commit_request commit_result step outcome scope batch

-- The head is delivered or skipped, and so are its followers. These events stay in the list as kept payloads.
local function finish_events(lane, events, body_bytes)
  count_waiting(lane.endpoint, -events)
  lane.waiting_events, lane.waiting_bytes = lane.waiting_events - events, math.max(0, lane.waiting_bytes - body_bytes)
  lane.kept_events, lane.attempt, lane.is_tried = lane.kept_events + events, NO_ATTEMPT, 0
  if lane.kept_events > KEPT_MAX then
    delete_oldest(lane.endpoint, lane.queue, lane.kept_events - policy.log_payloads)
    lane.kept_events = policy.log_payloads
  end
end

-- The prober has delivered its event. The other lanes continue one after another.
local function end_probing(endpoint)
  endpoint.health.is_probing, endpoint.health.prober, endpoint.health.not_before_ms = 0, '', 0
  for position, lane in ipairs(lanes_in_order_of_waiting(endpoint)) do
    local due_ms = now + math.floor((position - 1) * 1000 / LANES_PER_SECOND)
    end_lease(lane)
    set_state(lane, due_ms > now and WAITING or READY, due_ms)
  end
end

-- Counts a delivery in a gentle start.
local function speed_up(health)
  if health.start_pace == 0 or now < health.steady_until_ms then return end
  health.start_delivered = health.start_delivered + 1
  if health.start_delivered >= health.start_pace then
    health.start_pace, health.start_delivered = health.start_pace * 2, 0
  end
  if health.start_pace >= FULL_PACE or math.floor(1000000 / health.start_pace) <= health.interval_us then
    end_start(health)
  end
end

-- Records what the outcome of an attempt says about its endpoint, other than that it is failing.
local function update_health(lane, outcome, is_dropped)
  local endpoint, health = lane.endpoint, health_of(lane.endpoint)
  local is_prober = health.is_probing == 1 and health.prober == lane.id
  if outcome == OUTCOME_DELIVERED then
    if is_prober then end_probing(endpoint) end
    local interval_us = token_interval_us(health)
    speed_up(health)
    renew_tokens(endpoint, interval_us)
  elseif outcome == OUTCOME_SKIPPED then
    health.taken_until_us = math.max(0, health.taken_until_us - token_interval_us(health))
  elseif is_dropped and is_prober then
    health.prober = ''
    choose_prober(endpoint)
  end
  if health.start_pace > 0 then
    load_all_lanes(endpoint)
    -- A gentle start ends when the backlog has been delivered.
    if sum_backlog(endpoint.lanes) == 0 then end_start(health) end
  end
  save_health(endpoint)
end

-- Decides how a lane continues whose attempt is over and that does not wait for a retry. Returns the step, and when the lane
-- is due if it waits.
local function continue_lane(lane, token, wants_next)
  if lane.waiting_events == 0 then
    set_state(lane, IDLE)
    return STEP_IDLE
  end
  local step, due_ms = admit(lane, wants_next)
  if step ~= STEP_NEXT then return step, due_ms end
  if wants_next then
    lease_head(lane, token, seq_of(waiting_metadata(lane, 0)), true)
    return STEP_NEXT
  end
  set_state(lane, READY, now)
  return STEP_READY
end

local LOST, GONE = make_commit_result(STEP_LOST, 0, 0, 0, 0), make_commit_result(STEP_GONE, 0, 0, 0, 0)

-- Returns the result of the lane's last commit again. If that was a lease of the next event, the lease is renewed.
local function repeat_result(lane, token)
  local last_result = string.sub(lane.last_commit, #lane.attempt + 1)
  local result = read_commit_result(last_result)
  if result.step ~= STEP_NEXT then return last_result end
  if token_of(lane.attempt) ~= token then
    result.step = STEP_LOST
    return pack_commit_result(result)
  end
  if lane.state == LEASED_BEFORE_ERASURE then
    end_lease(lane)
    set_state(lane, READY, now)
    result.step = STEP_READY
    return pack_commit_result(result)
  end
  local head = is_complete(lane) and waiting_metadata(lane, 0)
  if not head then
    repair_missing_head(lane)
    result.step = STEP_LOST
    return pack_commit_result(result)
  end
  -- The lane already has the token for its next attempt.
  local step, due_ms = admit(lane, true, true)
  if step == STEP_NEXT then
    lease_head(lane, token, seq_of(head))
    return last_result .. lease_of(lane)
  end
  if step == STEP_WAITING then end_lease(lane) end
  result.step, result.retry_at_ms = step, due_ms or 0
  return pack_commit_result(result)
end

local function commit(lane, request, row)
  local endpoint, token = lane.endpoint, token_of(request.attempt)
  if not exists(endpoint) then return GONE end
  -- An attempt begins with its fencing token, so this also refuses those who no longer hold the lease.
  if lane.attempt ~= request.attempt then
    return string.sub(lane.last_commit, 1, #lane.attempt) == request.attempt and repeat_result(lane, token) or LOST
  end
  if not is_complete(lane) then
    repair_missing_head(lane)
    return LOST
  end

  local batch = request.batch_at > 0 and read_batch(ARGV[request.batch_at])
  if batch and batch.followers > lane.followers then return LOST end

  -- A disabled endpoint makes attempts only to find out whether it has recovered.
  local is_recovery = endpoint.is_enabled == 0 and request.enable_epoch == endpoint.enable_epoch
  if is_recovery and not record_recovery then return '' end
  -- A lane can be held during its attempt. From now on, it is no longer one of those that wait for the prober.
  if lane.state == HELD then set_state(lane, READY) end
  local has_failed, is_skipped = request.outcome == OUTCOME_FAILED, request.outcome == OUTCOME_SKIPPED
  local is_before_erasure = lane.state == LEASED_BEFORE_ERASURE
  -- The worker had the body, but the event was erased during the attempt.
  if lane.state ~= LEASED and request.body_bytes > 0 and is_erased(read_metadata(waiting_metadata(lane, 0))) then
    row, request.body_bytes = without_contact(row), 0
  end
  local is_disabled, is_dropped, retry_at_ms, waits = 0, 0, 0, false
  local is_split, has_followers = batch and batch.is_split == 1, batch and batch.followers > 0 and not has_failed
  if batch then record_batch(lane, batch) end
  if is_before_erasure and shares_request(row) then row = summary_of(row) end
  lane.followers = 0
  local keeps_pool = is_skipped or is_split and request.scope == SCOPE_EVENT
  local changes_pool = not keeps_pool and set_pool(lane, has_failed and SUSPECT or HEALTHY)
  if has_followers then
    if lane.state ~= LEASED then forget_erased_followers(lane, batch, request.batch_at + 1) end
    lane.delivered_below = batch.last_seq + 1
    finish_events(lane, 1 + batch.followers, request.body_bytes + batch.follower_bytes)
  elseif not has_failed then
    lane.delivered_below = is_skipped and delivered_below(lane) or read_attempt(request.attempt).seq + 1
    finish_events(lane, 1, request.body_bytes)
  elseif is_split then
    record_split(lane, request)
  elseif not is_recovery then
    is_disabled, is_dropped, retry_at_ms, waits = record_failure(lane, request)
  end
  if is_recovery and not is_skipped then
    retry_at_ms = record_recovery(lane, has_failed)
    waits = retry_at_ms > 0
  elseif endpoint.is_restricted == 1 then
    update_health(lane, request.outcome, is_dropped == 1)
  end
  local step, due_ms = STEP_WAITING, retry_at_ms
  if waits and is_after_prober(lane) then
    set_state(lane, HELD)
    step = STEP_HELD
  elseif waits then
    set_state(lane, WAITING, retry_at_ms)
  else
    local is_retry_skipped = retry_at_ms > 0
    local may_continue = request.wants_next == 1 and not changes_pool and not is_retry_skipped and not is_before_erasure
    step, due_ms = continue_lane(lane, token, may_continue)
  end
  if step ~= STEP_NEXT then end_lease(lane) end
  local is_recovered = is_recovery and request.outcome == OUTCOME_DELIVERED and 1 or 0
  if retry_at_ms == 0 then retry_at_ms = due_ms or 0 end
  local result = make_commit_result(step, is_disabled, is_dropped, is_recovered, retry_at_ms)
  lane.last_commit = request.attempt .. result
  local next_attempt_ms = waits and step == STEP_WAITING and retry_at_ms or 0
  local has_old_rows = log_attempt(endpoint, now - request.ended_ago_ms, next_attempt_ms, row, is_skipped)
  if has_followers then
    has_old_rows = log_followers(endpoint, batch, request.batch_at + 1, now - request.ended_ago_ms)
    count_attempt(lane, request.duration_bucket, false, false, batch.events)
  elseif not is_skipped and not is_split then
    count_attempt(lane, request.duration_bucket, has_failed, is_dropped == 1)
  end
  return step == STEP_NEXT and result .. lease_of(lane) or result, has_old_rows
end

local function commit_all()
  local results, long_logs, at = {}, {}, 1
  for i = 1, #lanes do
    local request
    request, at = read_commit_request(ARGV[4], at)
    local result, has_old_rows = commit(lanes[i], request, ARGV[4 + i])
    results[i] = result
    if has_old_rows then long_logs[#long_logs + 1] = i end
  end
  save_and_release()
  return {results, long_logs, now_text}
end
