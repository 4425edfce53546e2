-- Subscriptions of waiting events, as `settings::subscription` decides them.
--@include lanes/queue

-- Returns an endpoint's configuration as JSON.
local function config_of(endpoint) return call('HGET', endpoint.workspace.configs, endpoint_id(endpoint)) end

-- Whether a configuration includes the head of a lane: its type is subscribed, or it was resent. An erased event never is.
local function wants_head(config, lane)
  local head = waiting_metadata(lane, 0)
  if not head then return true end
  local event = read_metadata(head)
  if is_erased(event) then return false end
  if event.resent == 1 then return true end
  local subscriptions = cjson.decode(config).events
  for i = 1, #subscriptions do
    local wanted = subscriptions[i]
    if wanted == event.event_type then return true end
    if string.sub(wanted, -1) == '*' and string.sub(event.event_type, 1, #wanted - 1) == string.sub(wanted, 1, -2) then
      return true
    end
  end
  return false
end
