-- Tells an outage of an endpoint from the trouble of one lane. The rules are those of `attempts::health::outage`, which
-- explains them.
--@include health/health
--@records scope evidence
--@constants CLOSE_MS TRIAL_WAIT_MS TRIAL_WAIT_MS_MAX

-- Whether a failure is put down to an outage.
local function is_excused(lane, request)
  if request.scope == SCOPE_GONE then return false end
  local health = health_of(lane.endpoint)
  if health.is_probing == 1 then return health.prober ~= '' and health.prober ~= lane.id end
  local is_close = health.awaits_delivery == 1 or now < health.last_failure_ms + CLOSE_MS
  if request.evidence ~= EVIDENCE_WEAK or not is_close or health.charged == lane.id then return false end
  local charged = busy_lane(lane.endpoint, health.charged)
  return charged and has_failed_head(charged)
end

local function start_trials(health) health.trial_ms, health.trial_wait_ms, health.witness = now, 0, '' end

-- Records a failure that the lane is charged for. If it is the prober, others are tried.
local function note_charged(lane, request)
  local health = health_of(lane.endpoint)
  if request.evidence == EVIDENCE_WEAK then
    health.last_failure_ms, health.awaits_delivery, health.charged = now, 1, lane.id
  elseif health.is_probing == 0 then
    return
  end
  if health.is_probing == 1 and health.trial_ms == 0 then start_trials(health) end
  save_health(lane.endpoint)
end

-- Records an excused failure. It begins an outage, or is a failed trial, or was in progress.
local function note_excused(lane, request)
  local health = health_of(lane.endpoint)
  if request.evidence == EVIDENCE_WEAK then health.last_failure_ms, health.awaits_delivery = now, 1 end
  if health.is_probing == 0 then
    health.is_probing, health.prober, health.not_before_ms = 1, health.charged, 0
    start_trials(health)
  elseif health.witness == lane.id then
    health.trial_wait_ms = math.max(TRIAL_WAIT_MS, math.min(2 * health.trial_wait_ms, TRIAL_WAIT_MS_MAX))
    health.trial_ms, health.witness = now + health.trial_wait_ms, ''
  end
  save_health(lane.endpoint)
end

-- Only the prober makes attempts, and not before the time that the receiver has asked for. Without a prober, the lane
-- becomes it.
local function pause_endpoint(lane, request)
  local health = health_of(lane.endpoint)
  if health.is_probing == 0 then health.is_probing, health.prober, health.not_before_ms = 1, lane.id, 0 end
  if request.retry_after_ms > 0 then
    health.not_before_ms = math.max(health.not_before_ms, request.ended_ms + request.retry_after_ms)
  end
  dismiss_witness(lane.endpoint)
  health.trial_ms = 0
  save_health(lane.endpoint)
end
