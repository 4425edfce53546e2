-- The operator's rules, and a short name for calling Redis commands.
local call = redis.call
local policy = used_fields_of_policy(context.policy)

-- A lane has a few kept payloads more than the limit, so that not every delivery deletes one.
local KEPT_MAX = policy.log_payloads + math.min(16, policy.log_payloads)

-- Whether a plan includes webhooks, in any letter case. `*` stands for all. Without an argument, it is the default plan.
local function includes_webhooks(plan)
  local line = '\n' .. (plan or policy.default_plan) .. '\n'
  return string.find(policy.entitled_plans, line, 1, true) ~= nil
    or string.find(policy.entitled_plans, '\n*\n', 1, true) ~= nil
    or string.find(string.lower(policy.entitled_plans), string.lower(line), 1, true) ~= nil
end
