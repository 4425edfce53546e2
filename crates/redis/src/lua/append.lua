-- Appends events to their lanes.
--
-- ARGV[4]  the record `append`; then groups of events of one partition: the number of events, and for each of them the
--          record `appended_event` and the numbers of its lanes in this call, from 1
-- ARGV[5…] the digest of each event's id; then, for each event that is recorded, its metadata from `bytes` on, and its body;
--          last, the argument of `count_appends`
-- Returns {outcomes, now, names of lanes that became ready, pre-leases, endpoints beyond their limits, routings, parts, the
--         counts of `count_appends`}, or its error.
--         The outcomes are a letter per event, one of the constants `APPEND_…`. An unmatched event has no lane, and an
--         outdated one is ignored. Pre-leases are a sequence of the record `pre_lease`. Endpoints are
--         `<workspace>/<endpoint>`. Routings are {workspace, current routing} for each outdated one. Parts are {position
--         of an ignored event, from 0, endpoint at which its stored parts end}.
--
--@keys partition key due_healthy due_suspect bodies body_uses seen_0 seen_1 seen_2 seen_3 seen_4 journal visits
--@keys partition ids_0 ids_1 ids_2 ids_3 ids_4
--@keys workspace key
--@keys endpoint key
--@keys lane queue
--@constants APPEND_STORED APPEND_PARTIAL APPEND_DUPLICATE APPEND_CONFLICT APPEND_UNMATCHED APPEND_OUTDATED
--@records append appended_event pre_lease retention
--@include queue backlog seen partial_events routing journal numbering
--@constants COUNT_FORMAT FIRST_ROUTING_VERSION SEEN_SETS
local appends, refusal = count_appends()
if refusal then return refusal end

local append, at = read_append(ARGV[4])
local FIRST_DIGEST = 5
local next_argument = FIRST_DIGEST + append.events
local lease_end_ms = now + policy.lease_ms
local pre_leases, permits_left = {}, append.permits
local routings, stored_parts, lane_numbers = {}, {}, {}

for i = 1, #workspaces do
  local workspace = workspaces[i]
  local fields = call('HMGET', workspace.key, 'routing_version', 'plan', 'partial_events', 'retention')
  workspace.routing_version = tonumber(fields[1] or FIRST_ROUTING_VERSION)
  workspace.is_entitled, workspace.has_partial_events = includes_webhooks(fields[2]), fields[3] or nil
  workspace.deletes_payloads = fields[4] and read_retention(fields[4]).deletes_payloads == 1
end

-- Ignores an event, and all later ones of its workspace, which must not overtake it. Returns the outcome.
local function ignore(workspace)
  workspace.is_outdated = true
  routings[#routings + 1] = {workspace_id(workspace), stored_routing(workspace.key)}
  return APPEND_OUTDATED
end

-- Leases an idle lane for its only event, as a claim would. Returns false if a claim must decide.
local function pre_lease(lane, event_index)
  local endpoint = lane.endpoint
  if permits_left == 0 or lane.pool == SUSPECT or lane.waiting_events > 1 then return false end
  if endpoint.is_restricted == 1 or not may_send(endpoint) then return false end
  lane.attempt, lane.is_tried = make_attempt(append.token, endpoint.last_seq, 1, 1), 0
  lane.enable_epoch, lane.failures_at_lease = endpoint.enable_epoch, endpoint.counted_failures
  set_state(lane, LEASED, lease_end_ms)
  permits_left = permits_left - 1
  pre_leases[#pre_leases + 1] =
    make_pre_lease(lane_numbers[lane], event_index, endpoint.last_seq, endpoint.enable_epoch, endpoint.config_version)
  return true
end

-- Adds an event to a lane. Lanes of newer generations are held until the older ones are empty.
local function push(lane, event, event_index, metadata, body)
  local elements = push_event(lane, event.bytes, metadata, body)
  if lane.state ~= IDLE then return end
  if elements ~= 2 * (lane.kept_events + lane.waiting_events) then recount(lane) end
  if not is_oldest(lane) then
    set_state(lane, HELD)
  elseif not pre_lease(lane, event_index) then
    make_ready(lane)
  end
end

-- Stores a body that several lanes share, unless an earlier part has stored it as `id`. Returns its id.
local function share_body(partition, body, uses, id)
  if id == NO_SHARED_BODY or call('HEXISTS', partition.bodies, id) == 0 then
    id = decimal(call('HINCRBY', partition.key, 'last_body', '1'))
    call('HSET', partition.bodies, id, body)
  end
  call('HINCRBY', partition.body_uses, id, decimal(uses))
  return id
end

-- A script that fails keeps what it has written, and its events would be appended again. So check first whether any key
-- has the wrong type.
for i = 1, #lanes do
  lane_numbers[lanes[i]] = i
  call('LLEN', lanes[i].queue)
end

-- The element of the journal for an event that has just been pushed to these lanes, each of another endpoint.
local function event_element(workspace, targets, is_first_part, metadata, body)
  local id, recipients = workspace_id(workspace), {}
  for i = 1, #targets do
    local endpoint = targets[i].endpoint
    recipients[i] = string.sub(endpoint_path(endpoint), #id + 2) .. ':' .. decimal(endpoint.last_seq) .. ' '
  end
  return now_text .. (is_first_part and ' e ' or ' p ') .. id .. ' ' .. metadata .. '\n' .. table.concat(recipients) .. '\n'
    .. (is_first_part and not workspace.deletes_payloads and body or '')
end

-- `seen` has the content of each known id.
local seen, outcomes = {}, {}

-- Appends an event to its lanes. Returns the outcome.
local function append_event(event, event_index, targets)
  local workspace = workspaces[event.workspace]
  local metadata, body = ARGV[next_argument], ARGV[next_argument + 1]
  if event.is_recorded == 1 then next_argument = next_argument + 2 end
  if workspace.is_outdated then return APPEND_OUTDATED end
  if workspace.routing_version ~= event.routing_version then return ignore(workspace) end
  local digest = ARGV[FIRST_DIGEST + event_index]
  local stored_until, body_id = read_partial_event(workspace, digest)
  if stored_until ~= event.part_after and not seen[digest] then
    if stored_until ~= '' then stored_parts[#stored_parts + 1] = {event_index, stored_until} end
    return ignore(workspace)
  end
  for i = 1, #targets do targets[i].endpoint.is_target = true end
  if seen[digest] == '' or seen[digest] == event.content then return APPEND_DUPLICATE end
  if seen[digest] then return APPEND_CONFLICT end
  local lane_metadata, lane_body = metadata, body
  if #targets > 1 then
    body_id = share_body(workspace.partition, body, #targets, body_id)
    lane_metadata, lane_body = metadata .. ' ' .. body_id, ''
    for i = 1, #targets do targets[i].endpoint.shares_bodies = 1 end
  end
  for i = 1, #targets do push(targets[i], event, event_index, lane_metadata, lane_body) end
  if policy.archives == 1 and event.is_recorded == 1 then
    table.insert(workspace.partition.unwritten, event_element(workspace, targets, stored_until == '', metadata, body))
  end
  if event.part_until ~= stored_until then save_partial_event(workspace, digest, event.part_until, body_id) end
  if event.part_until ~= '' then return APPEND_PARTIAL end
  seen[digest] = event.content
  return event.lanes == 0 and stored_until == '' and APPEND_UNMATCHED or APPEND_STORED
end

-- Appends the events of a partition, whose digests are ARGV[first] to ARGV[last]. All ids are remembered as seen, also
-- those of duplicates: a batch may be repeated for longer than the dedupe window until it is durable.
local function append_to_partition(partition, first, last)
  local hashes, sets, current, ends_ms = seen_keys(partition)
  local has_sets = call('EXISTS', unpack(sets, 1, SEEN_SETS)) > 0
  for from, to in chunks(first, last) do
    for i = 1, has_sets and #sets or 0 do
      local found = call('SMISMEMBER', sets[i], unpack(ARGV, from, to))
      for n = 1, #found do
        if found[n] == 1 then seen[ARGV[from + n - 1]] = '' end
      end
    end
    for i = 1, #hashes do
      local found = call('HMGET', hashes[i], unpack(ARGV, from, to))
      for n = 1, #found do
        if found[n] then seen[ARGV[from + n - 1]] = found[n] end
      end
    end
  end
  local remembered = {}
  partition.unwritten = {}
  for argument = first, last do
    local event, targets, number = nil, {}, nil
    event, at = read_appended_event(ARGV[4], at)
    for _ = 1, event.lanes do
      number, at = struct.unpack(COUNT_FORMAT, ARGV[4], at)
      if exists(lanes[number].endpoint) then targets[#targets + 1] = lanes[number] end
    end
    local outcome = append_event(event, argument - FIRST_DIGEST, targets)
    outcomes[#outcomes + 1] = outcome
    if outcome ~= APPEND_OUTDATED and outcome ~= APPEND_PARTIAL then remembered[#remembered + 1] = ARGV[argument] end
  end
  write_journal(partition, partition.unwritten)
  local fields = {}
  for i = 1, #remembered do fields[2 * i - 1], fields[2 * i] = remembered[i], seen[remembered[i]] end
  for from, to in chunks(1, #fields) do call('HSET', hashes[current], unpack(fields, from, to)) end
  if append.writes_sets == 1 then
    for from, to in chunks(1, #remembered) do call('SADD', sets[current], unpack(remembered, from, to)) end
    call('PEXPIRE', hashes[current], decimal(ends_ms - now + (SEEN_SETS - 1) * policy.dedupe_period_ms))
  end
end

local first = FIRST_DIGEST
while first < FIRST_DIGEST + append.events do
  local count, workspace
  count, at = struct.unpack(COUNT_FORMAT, ARGV[4], at)
  workspace = workspaces[read_appended_event(ARGV[4], at).workspace]
  append_to_partition(workspace.partition, first, first + count - 1)
  first = first + count
end
save()

-- The bounds of the backlogs only ever increase. Where one exceeds a limit, all lanes are counted.
local function exceeds_limits(endpoint)
  return endpoint.events_bound > policy.backlog_events or endpoint.bytes_bound > policy.backlog_bytes
end
local beyond_limits = {}
for i = 1, #endpoints do
  local endpoint = endpoints[i]
  if endpoint.is_target and exceeds_limits(endpoint) then
    set_bounds(endpoint, read_all_lanes(endpoint))
    save_endpoint(endpoint)
    if exceeds_limits(endpoint) then
      beyond_limits[#beyond_limits + 1] = endpoint_path(endpoint)
      call('HSET', endpoint.key, 'needs_trim', '1')
    end
  end
end
return {
  table.concat(outcomes), now_text, ready_lanes, table.concat(pre_leases), beyond_limits, routings, stored_parts, appends,
}
