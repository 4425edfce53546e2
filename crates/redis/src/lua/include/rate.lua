-- The configured rate of an endpoint.
--@include health
--@records rate

-- Sets the rate from the record `rate`; empty or nil for none. Lanes that wait for a token of the previous rate ask again.
local function set_rate(endpoint, text)
  local rate = read_rate(text)
  local interval_us, burst = rate.interval_us or 0, rate.burst or 0
  local health = health_of(endpoint)
  if health.interval_us == interval_us and health.burst == burst then return end
  health.interval_us, health.burst, health.taken_until_us = interval_us, burst, 0
  save_health(endpoint)
  load_all_lanes(endpoint)
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == WAITING_WITH_TOKEN and is_oldest(lane) then make_ready(lane) end
  end
end
