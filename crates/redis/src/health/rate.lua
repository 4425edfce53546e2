-- The configured rate of an endpoint.
--@include health/health
--@records rate

-- The rate that both the workspace and the chat service of an endpoint allow.
local function default_rate(endpoint)
  local workspace = read_rate(call('HGET', endpoint.workspace.key, 'rate'))
  local chat = read_rate(call('HGET', endpoint.key, 'chat_rate'))
  if not chat.interval_us then return workspace end
  if not workspace.interval_us then return chat end
  return {interval_us = math.max(workspace.interval_us, chat.interval_us), burst = math.min(workspace.burst, chat.burst)}
end

-- Sets the rate from the endpoint's own record `rate`, or the default without one. Another rate ends a found pace. Lanes
-- that wait for a token of the previous rate ask again.
local function set_rate(endpoint, own)
  local rate = own and read_rate(own) or default_rate(endpoint)
  local interval_us, burst = rate.interval_us or 0, rate.burst or 0
  local health = Health.of(endpoint)
  if health.interval_us == interval_us and health.burst == burst then return end
  health.interval_us, health.burst, health.taken_until_us = interval_us, burst, 0
  if Health.has_found_pace(health) then Health.end_start(health) end
  Health.save(endpoint)
  load_all_lanes(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == WAITING_WITH_TOKEN and Generations.is_oldest(lane) then make_ready(lane) end
  end
end
