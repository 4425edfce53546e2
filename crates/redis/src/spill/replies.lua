-- Describes a spill for the scripts that return one.
--@include spill/spill

local function reply_of_spill(endpoint)
  return endpoint.spilled_from > 0 and spill_reply{
    cursor = Spill.cursor(endpoint), events = Spill.events(endpoint), run_end = Spill.run_end(endpoint),
    since_ms = Spill.since_ms(endpoint),
  }
end

local function reply_of_rules(endpoint)
  local rules = Spill.rules(endpoint)
  return rules_reply{
    age_ms = rules.age_ms, dropped_retention_ms = rules.dropped_retention_ms, archived_ms = rules.archived_ms or 0,
    may_spill = rules.may_spill,
  }
end
