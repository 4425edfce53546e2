-- Records the outcomes of attempts, of which at least one failed, was swallowed, or was made to a disabled endpoint.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled troubled journal visits
--@keys workspace key failures configs audit
--@keys endpoint key log failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include lease/outcomes lease/failures lease/swallowed health/troubled
--@constants CONSEQUENCE_PREFIX

local function consequence_of_try() return 'automatic_try' end

-- Returns nil for a retry with a time, which the row shows anyway.
local function consequence_of_failure(lane, effect)
  if effect.is_dropped then return 'dropped' end
  if lane.endpoint.is_enabled == 0 then return 'held' end
  if not effect.retry_at_ms then return 'retry' end
end

-- Extends the function of a class, so that it also adds the attempt's consequence to the summary of its row.
local function with_consequence(record_class, consequence_of)
  return function(lane, request)
    local effect = record_class(lane, request)
    local consequence = consequence_of(lane, effect)
    if consequence then request.row = string.gsub(request.row, '^[^\n]*', '%0 ' .. CONSEQUENCE_PREFIX .. consequence) end
    return effect
  end
end

-- Extends the function of a class, so that it also records what staff and the owner have to know.
local function with_trouble(record_class)
  return function(lane, request)
    if request.is_swallowed == 1 then record_swallowed(lane, request) end
    if request.is_swallowed == 1 or request.outcome == OUTCOME_FAILED then Troubled.set(lane.endpoint, true) end
    return record_class(lane, request)
  end
end

local classes = {
  delivery = Successes.record_delivery,
  skip = Successes.record_skip,
  recovery = with_consequence(Failures.record_recovery, consequence_of_try),
  failed_recovery = with_consequence(Failures.record_failed_recovery, consequence_of_try),
  split = Failures.record_split,
  late_failure = with_consequence(Failures.record_late_failure, consequence_of_failure),
  excused_failure = Failures.record_excused_failure,
  provoked_429 = Failures.record_provoked_429,
  failure = with_consequence(Failures.record_failure, consequence_of_failure),
}
for class, record_class in pairs(classes) do classes[class] = with_trouble(record_class) end
return Outcomes.commit_all(classes)
