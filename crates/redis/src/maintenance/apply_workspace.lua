-- Applies a change of a workspace to one of its endpoints: its plan, or its default rate limit.
--
-- Lanes are held while the customer's plan does not include webhooks. When it includes them again, the lanes become ready.
-- An endpoint without a rate limit of its own gets the default.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect releasing visits
--@keys workspace key
--@keys endpoint key
--@include lanes/release health/rate
local endpoint = endpoints[1]
if exists(endpoint) then
  if args.releases_lanes then release_lanes(endpoint) end
  if Health.of(endpoint).has_own_rate == 0 then set_rate(endpoint) end
  save()
end
call('SREM', endpoint.workspace.partition.releasing, endpoint_path(endpoint))
return ready_lanes
