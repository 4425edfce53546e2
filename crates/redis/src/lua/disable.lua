-- Disables an endpoint on request.
--
-- Returns 1, or 0 if the endpoint does not exist.
--
--@flags allow-oom
--@keys partition key outbox notices disabled
--@keys workspace key failures
--@keys endpoint key failures
--@include endpoint_state
local endpoint = endpoints[1]
if not exists(endpoint) then return 0 end
if endpoint.is_enabled == 1 then
  disable(endpoint, 'manual')
else
  -- It no longer recovers automatically.
  call('HSET', endpoint.key, 'disabled_reason', 'manual')
  schedule_recovery(endpoint, 'manual', now)
end
save()
return 1
