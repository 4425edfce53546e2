-- Creates an endpoint or replaces its configuration, together with its workspace's new routing.
--
--@keys partition key due_healthy due_suspect purging workspaces disabled visits
--@keys workspace key configs
--@keys endpoint key
--@keys lane queue
--@include lanes/subscription lanes/release health/rate health/endpoint_state admin/stored_routing admin/external_ids
--@include spill/spill
local endpoint = endpoints[1]
local workspace = endpoint.workspace

if args.config_version == 1 then
  local is_purging = call('HEXISTS', workspace.partition.purging, endpoint_path(endpoint)) == 1
  if exists(endpoint) or is_purging then return PUT_CONFLICT end
  if call('HLEN', workspace.configs) >= args.endpoints_max then return PUT_LIMIT end
else
  if not exists(endpoint) then return PUT_MISSING end
  if endpoint.config_version + 1 ~= args.config_version then return PUT_CONFLICT end
end
if is_external_id_taken(endpoint, args.external_id) then return PUT_TAKEN end
if not is_routing_unchanged(workspace.key, args.routing) then return PUT_CHANGED end
local generations = Generations.of(endpoint)
local newest = generations[#generations]
if exists(endpoint) and not Generations.has_current_lanes(endpoint) then return PUT_CHANGED end
local is_new_generation = not newest or newest.number ~= args.generation
if is_new_generation and #generations >= args.generations_max then return PUT_DRAINING end
local changes_lanes = is_new_generation or newest.lanes ~= args.lanes
-- The number of lanes of a generation is fixed once it has had an event. A move lowers `first_seq`, so its events count too.
if changes_lanes and not is_new_generation and Spill.cursor(endpoint) >= newest.first_seq then return PUT_CHANGED end

if changes_lanes then
  if is_new_generation then
    -- Busy lanes were not counted while there was only one generation.
    if #generations == 1 then
      newest.busy = 0
      for _, lane in ipairs(endpoint.lanes) do
        if lane.state ~= IDLE then newest.busy = newest.busy + 1 end
      end
    end
    generations[#generations + 1] =
      {number = args.generation, lanes = args.lanes, first_seq = Spill.cursor(endpoint) + 1, busy = 0}
  else
    newest.lanes = args.lanes
  end
  generations.version = generations.version + 1
  Generations.end_empty(endpoint)
  Generations.save(endpoint)
  if #generations > 1 then request_visit(endpoint) end
end
if exists(endpoint) then
  if args.changes_url then end_pause(endpoint) end
  -- A lane that waits to retry an event that is no longer wanted becomes ready, and the event is skipped. So does a
  -- postponed lane, which waits with its token, if the URL changes.
  for _, lane in ipairs(endpoint.lanes) do
    local resumes = args.changes_url and token_of(lane.attempt) ~= NO_TOKEN
    if lane.state == WAITING and lane.due_ms > now and (resumes or not wants_head(args.config, lane)) then
      set_state(lane, READY, now)
    end
  end
else
  endpoint.is_enabled = args.disabled_reason and 0 or 1
  count_endpoint(workspace, endpoint.is_enabled, 1)
  if endpoint.is_enabled == 0 then EndpointState.set_disabled(endpoint, args.disabled_reason) end
end
endpoint.config_version, endpoint.changed = args.config_version, true
local health = Health.of(endpoint)
health.has_own_rate = args.rate and 1 or 0
if args.chat_rate then
  call('HSET', endpoint.key, 'chat_rate', args.chat_rate)
else
  call('HDEL', endpoint.key, 'chat_rate')
end
set_rate(endpoint, args.rate)
-- A found pace is that of the previous receiver.
if args.changes_url and Health.has_found_pace(health) then
  local previous_us = Health.token_interval_us(health)
  Health.end_start(health)
  Health.renew_tokens(endpoint, previous_us)
end
local can_recover = args.can_recover and 1 or 0
if health.can_recover ~= can_recover then
  health.can_recover = can_recover
  if endpoint.is_enabled == 0 then
    local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms')
    EndpointState.schedule_recovery(endpoint, fields[1], tonumber(fields[2]))
  end
end
Health.save(endpoint)
if args.certificate then
  call('HSET', endpoint.key, 'certificate', args.certificate)
  request_visit(endpoint)
else
  call('HDEL', endpoint.key, 'certificate')
end
call('HSET', workspace.configs, endpoint_id(endpoint), args.config)
set_external_id(endpoint, args.external_id)
if args.only_adds_route then add_route(workspace.key, args.routing) else replace_routing(workspace.key, args.routing) end
list_workspace(workspace.partition, workspace_id(workspace))
save_and_release()
return PUT_DONE
