-- Tells an outage of an endpoint from the trouble of one lane. The rules are those of `attempts::health::outage`, which
-- explains them.
--@include health/health
--@records scope evidence
--@constants CLOSE_MS TRIAL_WAIT_MS TRIAL_WAIT_MS_MAX
local Outage = {}

-- Whether a failure is put down to an outage.
function Outage.is_excused(lane, request)
  if request.scope == SCOPE_GONE then return false end
  local health = Health.of(lane.endpoint)
  if health.is_probing == 1 then return health.prober ~= '' and health.prober ~= lane.id end
  local is_close = health.awaits_delivery == 1 or now < health.last_failure_ms + CLOSE_MS
  if request.evidence ~= EVIDENCE_WEAK or not is_close or health.charged == lane.id then return false end
  local charged = Health.busy_lane(lane.endpoint, health.charged)
  return charged and Health.has_failed_head(charged)
end

function Outage.start_trials(health) health.trial_ms, health.trial_wait_ms, health.witness = now, 0, '' end

-- Records a failure that the lane is charged for. If it is the prober, others are tried.
function Outage.note_charged(lane, request)
  local health = Health.of(lane.endpoint)
  if request.evidence == EVIDENCE_WEAK then
    health.last_failure_ms, health.awaits_delivery, health.charged = now, 1, lane.id
  elseif health.is_probing == 0 then
    return
  end
  if health.is_probing == 1 and health.trial_ms == 0 then Outage.start_trials(health) end
  Health.save(lane.endpoint)
end

-- Records an excused failure. It begins an outage, or is a failed trial, or was in progress.
function Outage.note_excused(lane, request)
  local health = Health.of(lane.endpoint)
  if request.evidence == EVIDENCE_WEAK then health.last_failure_ms, health.awaits_delivery = now, 1 end
  if health.is_probing == 0 then
    health.is_probing, health.prober, health.not_before_ms = 1, health.charged, 0
    Outage.start_trials(health)
  elseif health.witness == lane.id then
    health.trial_wait_ms = math.max(TRIAL_WAIT_MS, math.min(2 * health.trial_wait_ms, TRIAL_WAIT_MS_MAX))
    health.trial_ms, health.witness = now + health.trial_wait_ms, ''
  end
  Health.save(lane.endpoint)
end

-- Only the prober makes attempts, and not before the time that the receiver has asked for. Without a prober, the lane
-- becomes it.
function Outage.pause_endpoint(lane, request)
  local health = Health.of(lane.endpoint)
  if health.is_probing == 0 then health.is_probing, health.prober, health.not_before_ms = 1, lane.id, 0 end
  if request.retry_after_ms > 0 then
    health.not_before_ms = math.max(health.not_before_ms, request.ended_ms + request.retry_after_ms)
  end
  Health.dismiss_witness(lane.endpoint)
  health.trial_ms = 0
  Health.save(lane.endpoint)
end
