-- Records the outcomes of attempts, and continues their lanes.
--
-- `classify` puts each outcome into a class. The function `record_<class>(lane, request)` in `successes` or `failures`
-- changes the lane and its endpoint. It returns the effect, a table with those of these fields that apply:
--
-- is_disabled   as in the record `commit_result`
-- is_dropped    the head was dropped
-- is_excused    its failure was put down to an outage
-- is_provoked   its failure was a 429 that our pace has provoked
-- is_recovered  the endpoint was enabled
-- retry_at_ms   when the head is attempted again
-- is_unwanted   the head does not wait for that, because it will be skipped
--
-- The memory store has the same classes and functions.
--@include lease/lease logs/attempts_log lanes/release lease/batch_size lease/followers health/outage lease/next_events
--@include health/pace
--@constants KEPT_EXCUSED KEPT_PROVOKED
--@records commit_request commit_result step outcome batch
local Outcomes = {}

-- Whether a failure is a 429 that our pace has provoked. The rules are those of `settings::found_pace`.
function Outcomes.is_provoked(endpoint, request)
  if request.is_429 == 0 or request.scope == SCOPE_BUSY_CHANNEL then return false end
  local health = Health.of(endpoint)
  if health.is_probing == 1 then return Pace.is_still_provoked(endpoint) end
  load_all_lanes(endpoint)
  local has_delivered = false
  for _, lane in ipairs(endpoint.lanes) do has_delivered = has_delivered or lane.delivered_below > 1 end
  return has_delivered and (sum_backlog(endpoint.lanes) > 1 or health.start_pace > 0)
end

function Outcomes.classify(lane, request)
  local is_same_epoch = request.enable_epoch == lane.endpoint.enable_epoch
  local is_delivered = request.outcome == OUTCOME_DELIVERED
  if request.outcome == OUTCOME_SKIPPED then return 'skip' end
  -- A disabled endpoint makes attempts only to find out whether it has recovered.
  if is_same_epoch and lane.endpoint.is_enabled == 0 then return is_delivered and 'recovery' or 'failed_recovery' end
  if is_delivered then return 'delivery' end
  if request.batch and request.batch.is_split == 1 then return 'split' end
  if not is_same_epoch then return 'late_failure' end
  if Outage.is_excused(lane, request) then return 'excused_failure' end
  if Outcomes.is_provoked(lane.endpoint, request) then return 'provoked_429' end
  return 'failure'
end

-- Lets a lane wait for the retry of its head. While the endpoint is failing, only its prober and witness do so. Returns
-- the step.
function Outcomes.await_retry(lane, retry_at_ms)
  if Health.is_after_prober(lane) then
    set_state(lane, HELD)
    return STEP_HELD
  end
  set_state(lane, WAITING, retry_at_ms)
  return STEP_WAITING
end

-- Decides how a lane continues whose attempt is over and that does not wait for a retry. Returns the step, and when the lane
-- is due if it waits.
function Outcomes.continue_lane(lane, token, wants_next)
  if lane.waiting_events == 0 then
    set_state(lane, IDLE)
    return STEP_IDLE
  end
  local step, due_ms = Health.admit(lane, wants_next)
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
function Outcomes.repeat_result(lane, token)
  local last_result = string.sub(lane.last_commit, #lane.attempt + 1)
  local result = read_commit_result(last_result)
  if result.step ~= STEP_NEXT then return last_result end
  if token_of(lane.attempt) ~= token then
    result.step = STEP_LOST
    return pack_commit_result(result)
  end
  if may_have_missed_erasure(lane) then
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
  local step, due_ms = Health.admit(lane, true, true)
  if step == STEP_NEXT then
    lease_head(lane, token, seq_of(head))
    return last_result .. lease_of(lane)
  end
  if step == STEP_WAITING then end_lease(lane) end
  result.step, result.retry_at_ms = step, due_ms or 0
  return pack_commit_result(result)
end

-- Takes out of the row what was erased during the attempt, although the worker had it.
function Outcomes.forget_erased(lane, request)
  if not may_have_missed_erasure(lane) then return end
  if request.body_bytes > 0 and is_erased(read_metadata(waiting_metadata(lane, 0))) then
    request.row, request.body_bytes = without_contact(request.row), 0
  end
  if shares_request(request.row) then request.row = summary_of(request.row) end
end

-- Adds the rows of a request to the attempts log. Returns whether it has too many.
function Outcomes.log_rows(endpoint, request, next_attempt_ms)
  local is_skipped, batch = request.outcome == OUTCOME_SKIPPED, request.batch
  local has_old_rows = log_attempt(endpoint, request.ended_ms, next_attempt_ms, request.row, is_skipped)
  if request.outcome ~= OUTCOME_DELIVERED or not batch or batch.followers == 0 then return has_old_rows end
  return log_followers(endpoint, batch, request.ended_ms)
end

-- Records the outcome of the current attempt with the function of its class, and continues the lane.
function Outcomes.record(lane, request, record_class)
  -- A lane can be held during its attempt. From now on, it is no longer one of those that wait for the prober.
  if lane.state == HELD then set_state(lane, READY) end
  local previous_pool, is_before_erasure = lane.pool, may_have_missed_erasure(lane)
  Outcomes.forget_erased(lane, request)
  if request.batch then record_batch(lane, request.batch) end
  lane.followers = 0

  local effect = record_class(lane, request)

  local step, due_ms
  local next_attempt_ms = 0
  if effect.retry_at_ms and not effect.is_unwanted then
    step = Outcomes.await_retry(lane, effect.retry_at_ms)
    next_attempt_ms = effect.retry_at_ms
  else
    local may_continue = lane.pool == previous_pool and not effect.is_unwanted and not is_before_erasure
    step, due_ms = Outcomes.continue_lane(lane, token_of(request.attempt), request.wants_next == 1 and may_continue)
  end
  if step ~= STEP_NEXT then end_lease(lane) end
  local is_dropped = effect.is_dropped and 1 or effect.is_excused and KEPT_EXCUSED or effect.is_provoked and KEPT_PROVOKED or 0
  local result = make_commit_result(step, effect.is_disabled or 0, is_dropped,
    effect.is_recovered and 1 or 0, effect.retry_at_ms or due_ms or 0)
  lane.last_commit = request.attempt .. result
  if step == STEP_NEXT then result = result .. lease_of(lane) end
  return result, Outcomes.log_rows(lane.endpoint, request, next_attempt_ms)
end

function Outcomes.commit(lane, request, classes)
  if not exists(lane.endpoint) then return GONE end
  -- An attempt begins with its fencing token, so this also refuses those who no longer hold the lease.
  if lane.attempt ~= request.attempt then
    local is_repeat = string.sub(lane.last_commit, 1, #lane.attempt) == request.attempt
    return is_repeat and Outcomes.repeat_result(lane, token_of(request.attempt)) or LOST
  end
  if not is_complete(lane) then
    repair_missing_head(lane)
    return LOST
  end
  if request.batch and request.batch.followers > lane.followers then return LOST end
  local record_class = classes[Outcomes.classify(lane, request)]
  if not record_class then return '' end
  return Outcomes.record(lane, request, record_class)
end

-- `classes` has the function of each class that the script has the keys for. Other outcomes get an empty result.
function Outcomes.commit_all(classes)
  local results, long_logs, events_to_read = {}, {}, {}
  for i, outcome in ipairs(args.outcomes) do
    local request = read_commit_request(outcome.request)
    request.row, request.ended_ms = outcome.row, now - request.ended_ago_ms
    if outcome.batch then
      request.batch = read_batch(outcome.batch.record)
      request.batch.rows = outcome.batch.rows
    end
    local result, has_old_rows = Outcomes.commit(lanes[i], request, classes)
    results[i] = result
    -- A longer result has a lease.
    events_to_read[i] = #result > #LOST and request.events_to_read or 0
    -- The next outcome may be that of another lane of the same endpoint.
    if i < #lanes then Health.choose_prober(lanes[i].endpoint) end
    if has_old_rows then long_logs[#long_logs + 1] = i end
  end
  save_and_release()
  for i, lane in ipairs(lanes) do
    if events_to_read[i] > 0 then read_next_events(i, lane.endpoint, lane.queue, lane.kept_events, events_to_read[i]) end
  end
  return commits_reply{
    results = results, long_logs = long_logs, now_ms = now_text, next_events = next_events, next_bodies = next_bodies,
  }
end
