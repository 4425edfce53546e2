-- What the jobs of `maintain.lua` share: the bound of the step, the clock, and the plan for the next visit.
--@include maintenance/visits lanes/generations

-- How many events and rows the step may still remove.
local rest = args.limit
-- What follows from steps of the clock.
local clock = args.wait_limits
clock.suspended_until_ms = tonumber(call('HGET', partitions[1].key, 'expiry_suspended_until_ms')) or 0
clock.is_suspended = now < clock.suspended_until_ms
clock.may_expire = not clock.is_suspended and now <= (args.trusted_until_ms or now)

-- The endpoint needs a visit at this time, or earlier.
local function plan(endpoint, at_ms) endpoint.visit_ms = math.min(endpoint.visit_ms or at_ms, at_ms) end

-- No visit is due in the pass that plans it.
local function save_visit(endpoint)
  local visits, path = endpoint.workspace.partition.visits, endpoint_path(endpoint)
  if endpoint.visit_ms then
    redis.pcall('ZADD', visits, decimal(math.max(endpoint.visit_ms, now + 1)), path)
  elseif endpoint.is_visit_requested then
    redis.pcall('ZREM', visits, path)
  end
end
