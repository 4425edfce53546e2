-- Creates an endpoint or replaces its configuration, together with its workspace's new routing.
--
-- ARGV[4]  the routing version that the caller has read
-- ARGV[5]  the new version
-- ARGV[6]  the new routing, or the added route
-- ARGV[7]  the configuration
-- ARGV[8]  its version
-- ARGV[9]  the version of the lane generations by which the lanes were named
-- ARGV[10] the number of the generation that new events go to
-- ARGV[11] its number of lanes
-- ARGV[12] the maximum number of endpoints in a workspace
-- ARGV[13] the maximum number of lane generations
-- ARGV[14] the endpoint's own rate, as the record `rate`, or empty for that of the workspace
-- ARGV[15] `1` if the endpoint may recover automatically
-- ARGV[16] the reason for which a new endpoint is disabled, or empty
-- ARGV[17] the record `certificate`, or empty if it has no client certificate
-- ARGV[18] `1` if its URL changes
-- ARGV[19] its external id, or empty
-- ARGV[20] `1` if ARGV[6] is only the added route
-- Returns `done`, `changed` (the routing or the lane generations have changed: read them again), `conflict` (this is not the
--         next version, or the call is repeated), `missing`, `limit`, `taken` (another endpoint has the external id) or
--         `draining` (there are too many lane generations).
--
--@keys partition key due_healthy due_suspect purging workspaces disabled visits
--@keys workspace key configs
--@keys endpoint key
--@keys lane queue
--@include subscription release rate endpoint_state routing external_ids
--@constants FIRST_ROUTING_VERSION
local read_version, routing_version, routing = ARGV[4], ARGV[5], ARGV[6]
local config, config_version = ARGV[7], tonumber(ARGV[8])
local generations_version, generation, lane_count = ARGV[9], tonumber(ARGV[10]), tonumber(ARGV[11])
local endpoints_max, generations_max = tonumber(ARGV[12]), tonumber(ARGV[13])
local rate, can_recover, disabled_reason, certificate = ARGV[14], tonumber(ARGV[15]), ARGV[16], ARGV[17]
local external_id, store_routing = ARGV[19], ARGV[20] == '1' and add_route or replace_routing
local endpoint = endpoints[1]
local workspace = endpoint.workspace

if config_version == 1 then
  local is_purging = call('HEXISTS', workspace.partition.purging, endpoint_path(endpoint)) == 1
  if exists(endpoint) or is_purging then return 'conflict' end
  if call('HLEN', workspace.configs) >= endpoints_max then return 'limit' end
else
  if not exists(endpoint) then return 'missing' end
  if endpoint.config_version + 1 ~= config_version then return 'conflict' end
end
if is_external_id_taken(endpoint, external_id) then return 'taken' end
if (call('HGET', workspace.key, 'routing_version') or FIRST_ROUTING_VERSION) ~= read_version then return 'changed' end
local generations = generations_of(endpoint)
local newest = generations[#generations]
if exists(endpoint) and generations.version ~= generations_version then return 'changed' end
local is_new_generation = not newest or newest.number ~= generation
if is_new_generation and #generations >= generations_max then return 'draining' end
local changes_lanes = is_new_generation or newest.lanes ~= lane_count
-- The number of lanes of a generation is fixed once it has had an event.
if changes_lanes and not is_new_generation and endpoint.last_seq >= newest.first_seq then return 'changed' end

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
      {number = generation, lanes = lane_count, first_seq = endpoint.last_seq + 1, busy = 0}
  else
    newest.lanes = lane_count
  end
  generations.version = generations.version + 1
  end_empty_generations(endpoint)
  save_generations(endpoint)
end
if exists(endpoint) then
  if ARGV[18] == '1' then end_pause(endpoint) end
  -- A lane that waits to retry an event that is no longer wanted becomes ready, and the event is skipped.
  for _, lane in ipairs(endpoint.lanes) do
    if lane.state == WAITING and lane.due_ms > now and not wants_head(config, lane) then
      set_state(lane, READY, now)
    end
  end
else
  endpoint.is_enabled = disabled_reason == '' and 1 or 0
  count_endpoint(workspace, endpoint.is_enabled, 1)
  if endpoint.is_enabled == 0 then set_disabled(endpoint, disabled_reason) end
end
endpoint.config_version, endpoint.changed = config_version, true
local health = health_of(endpoint)
health.has_own_rate = rate ~= '' and 1 or 0
set_rate(endpoint, health.has_own_rate == 1 and rate or call('HGET', workspace.key, 'rate'))
if health.can_recover ~= can_recover then
  health.can_recover = can_recover
  if endpoint.is_enabled == 0 then
    local fields = call('HMGET', endpoint.key, 'disabled_reason', 'disabled_ms')
    schedule_recovery(endpoint, fields[1], tonumber(fields[2]))
  end
end
save_health(endpoint)
if certificate == '' then
  call('HDEL', endpoint.key, 'certificate')
else
  call('HSET', endpoint.key, 'certificate', certificate)
  request_visit(endpoint)
end
call('HSET', workspace.configs, endpoint_id(endpoint), config)
set_external_id(endpoint, external_id)
store_routing(workspace.key, routing_version, routing)
list_workspace(workspace.partition, workspace_id(workspace))
save_and_release()
return 'done'
