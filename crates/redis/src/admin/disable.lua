-- Disables an endpoint on request.
--
--@flags allow-oom
--@keys partition key outbox notices disabled visits
--@keys workspace key failures
--@keys endpoint key failures
--@include health/endpoint_state
local endpoint = endpoints[1]
if not exists(endpoint) then return SWITCH_MISSING end
local result = SWITCH_STATUS
if endpoint.is_enabled == 1 then
  EndpointState.disable(endpoint, 'manual')
else
  result = call('HGET', endpoint.key, 'disabled_reason') == 'manual' and SWITCH_NOTHING or SWITCH_REASON
  if discard_of(endpoint) and call('HDEL', endpoint.key, 'discard_enables') == 1 then result = SWITCH_REASON end
  -- It no longer recovers automatically.
  call('HSET', endpoint.key, 'disabled_reason', 'manual')
  EndpointState.schedule_recovery(endpoint, 'manual', now)
end
save()
return result
