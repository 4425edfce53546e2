-- Appends events to their lanes.
--
-- It reads all records first, then collects what the events of a partition add, and writes that with few commands. The lanes
-- and endpoints that need more are left to the end, which loads them into a frame.
--
--@keys partition key due_healthy due_suspect bodies body_uses seen_0 seen_1 seen_2 seen_3 seen_4 journal visits
--@keys partition ids_0 ids_1 ids_2 ids_3 ids_4 borrowers
--@keys workspace key configs
--@keys endpoint key
--@keys lane queue
--@constants APPEND_STORED APPEND_PARTIAL APPEND_DUPLICATE APPEND_CONFLICT APPEND_UNMATCHED APPEND_OUTDATED
--@constants APPEND_WORKSPACE_DELETED COUNT_FORMAT FIRST_ROUTING_VERSION RETENTION_DELETES_PAYLOADS SEEN_SETS
--@constants BORROW_FACTOR SLACK_PARTS SLACK_EVENTS_MAX SLACK_BYTES_MAX ELEMENTS_PER_EVENT WAITED_PREFIX WAIT_KEPT_FROM_MS
--@records place appended_event pre_lease endpoint lane attempt
--@include lanes/states scripts/names scripts/chunks append/seen append/partial_events admin/stored_routing
--@include journal/journal identity/numbering maintenance/visits

-- 1. Read. A script that fails keeps what it has written, so this also finds the keys of a wrong type.

-- The partitions and workspaces of the call, and its lanes. A lane whose endpoint is deleted is `false`.
local checked, owners, targets = {}, {}, {}

local function read_owner(partition, workspace_at)
  local fields = call('HMGET', KEYS[workspace_at], 'routing_version', 'plan', 'partial_events', 'retention', 'deleted_version')
  local routing_version, plan, partial_events, retention, deleted_version = unpack(fields, 1, 5)
  routing_version = routing_version or FIRST_ROUTING_VERSION
  return {
    key = KEYS[workspace_at], configs = KEYS[workspace_at + WORKSPACE_CONFIGS], partition = partition,
    routing_version = routing_version, plan = plan, has_partial_events = partial_events,
    is_deleted = deleted_version == routing_version,
    deletes_payloads = retention and string.match(retention, RETENTION_DELETES_PAYLOADS) == '1',
  }
end

-- Returns an error if a partition is not as the caller has seen it.
local function read_all()
  local at, owners_by_key, partition, endpoint = 1, {}, nil, nil
  while at <= #args.workspaces do
    local partition_at, workspace_at, behind = fields_of_place(args.workspaces, 'partition_at workspace_at', at)
    if not partition or partition.key ~= KEYS[partition_at] then
      partition = new_partition(partition_at)
      checked[#checked + 1] = partition
      local refusal = check_appends(partition, args.expectations[#checked])
      if refusal then return refusal end
    end
    local workspace = read_owner(partition, workspace_at)
    owners[#owners + 1], owners_by_key[workspace_at], at = workspace, workspace, behind
  end
  at = 1
  while at <= #args.places do
    local workspace_at, endpoint_at, lane_at, lane_id, behind =
      fields_of_place(args.places, 'workspace_at endpoint_at lane_at lane_id', at)
    local records, queue = call('HMGET', KEYS[endpoint_at], 'record', lane_id), KEYS[lane_at + LANE_QUEUE]
    if not endpoint or endpoint.key ~= KEYS[endpoint_at] then
      endpoint = new_endpoint(records[1], endpoint_at, owners_by_key[workspace_at])
    end
    targets[#targets + 1] = endpoint.config_version > 0 and {
      number = #targets + 1, place_at = at, endpoint = endpoint, id = lane_id, record = whole_lane(records[2]),
      queue = queue, length = call('LLEN', queue), bytes = 0, elements = false, first_seq = 0, first_event = 0,
    }
    at = behind
  end
  return nil
end

local refusal = read_all()
if refusal then return refusal end

-- 2. Write what the events of a partition have added.

-- What waits to be written: the lanes with new events, in the order of their first ones; fields of `bodies` and of
-- `body_uses`; and elements of the journal.
local pushed, new_bodies, new_uses, unwritten = {}, {}, {}, {}
-- The endpoints that have spilled events, each with their number.
local spilled = {}
local permits_left, pre_leases, configs, ready, off_fast_path = args.permits, {}, {}, {}, {}
local lease_end_text = decimal(now + policy.lease_ms)
local entitled_by_plan = {}

-- Whether a claim would lease an idle, healthy lane of this endpoint at once.
local function may_pre_lease(endpoint)
  local plan = endpoint.workspace.plan
  if entitled_by_plan[plan] == nil then entitled_by_plan[plan] = includes_webhooks(plan) end
  return endpoint.is_enabled == 1 and endpoint.is_restricted == 0 and entitled_by_plan[plan]
end

local function report_pre_lease(target)
  local endpoint = target.endpoint
  pre_leases[#pre_leases + 1] =
    make_pre_lease(target.number, target.first_event, target.first_seq, endpoint.enable_epoch, endpoint.config_version)
  if string.byte(args.wants_configs, target.number) ~= 1 or endpoint.is_config_sent then return end
  endpoint.is_config_sent = true
  -- Without it, the caller claims the lane, which reports the cause.
  local config = redis.pcall('HGET', endpoint.workspace.configs, endpoint_id(endpoint))
  if type(config) == 'string' then configs[#configs + 1] = config_reply{lane = target.number, json = config} end
end

-- Returns the record of a lane with its new events. An idle lane is leased or becomes ready, and is added to `due`.
local function record_after_push(target, due)
  local endpoint, record = target.endpoint, target.record
  local state, pool, waiting_events, waiting_bytes, kept_events =
    fields_of_lane(record, 'state pool waiting_events waiting_bytes kept_events')
  local fits_fast_path = pool == HEALTHY and endpoint.generations <= 1 and waiting_events == 0
    and target.length == ELEMENTS_PER_EVENT * kept_events
  waiting_events, waiting_bytes = waiting_events + #target.elements / ELEMENTS_PER_EVENT, waiting_bytes + target.bytes
  if state == HELD or pool == SUSPECT or endpoint.workspace.deletes_payloads then request_visit(endpoint) end
  if state ~= IDLE then
    return with_lane(record, {waiting_events = waiting_events, waiting_bytes = waiting_bytes})
  end
  if not fits_fast_path then
    off_fast_path[#off_fast_path + 1] = target.place_at
    return with_lane(record, {waiting_events = waiting_events, waiting_bytes = waiting_bytes})
  end
  local name, count = name_of_queue(target.queue), #due
  if permits_left == 0 or not may_pre_lease(endpoint) then
    due[count + 1], due[count + 2], ready[#ready + 1] = now_text, name, name
    return with_lane(record, {state = READY, due_ms = now, waiting_events = waiting_events, waiting_bytes = waiting_bytes})
  end
  permits_left = permits_left - 1
  due[count + 1], due[count + 2] = lease_end_text, name
  report_pre_lease(target)
  return with_lane(record, {
    state = LEASED, attempt = make_attempt(args.token, target.first_seq, 1, 1), due_ms = now + policy.lease_ms,
    waiting_events = waiting_events, waiting_bytes = waiting_bytes, is_tried = 0, enable_epoch = endpoint.enable_epoch,
    failures_at_lease = endpoint.counted_failures,
  })
end

-- The keys that lanes share come first. If one of them is damaged, no lane has the events when they come again.
local function write_pushed(partition)
  local due, events = {}, 0
  for i = 1, #pushed do
    pushed[i].record = record_after_push(pushed[i], due)
    events = events + #pushed[i].elements / ELEMENTS_PER_EVENT
  end
  for _, count in pairs(spilled) do events = events + count end
  call_with_all('HSET', partition.bodies, new_bodies)
  call_with_all('HSET', partition.body_uses, new_uses)
  call_with_all('ZADD', partition.due_healthy, due)
  partition.waiting_events = decimal((partition.waiting_events or 0) + events)
  count_append(partition, WAITING_EVENTS_FIELD, partition.waiting_events, 'last_body', partition.last_body or '0')
  for i = 1, #pushed do
    local target = pushed[i]
    call_with_all('RPUSH', target.queue, target.elements)
    call('HSET', target.endpoint.key, 'record', pack_endpoint(target.endpoint), target.id, target.record)
    target.length, target.elements, target.bytes = target.length + #target.elements, false, 0
  end
  for endpoint in pairs(spilled) do
    call('HSET', endpoint.key, 'record', pack_endpoint(endpoint), 'spilled_newest_ms', now_text)
    request_visit(endpoint)
    spilled[endpoint] = nil
  end
  write_journal(partition, unwritten)
  pushed, new_bodies, new_uses, unwritten = {}, {}, {}, {}
end

-- 3. Decide what becomes of each event.

-- `seen` has the content of each known id.
local seen, outcomes, routings, stored_parts = {}, {}, {}, {}
local event_at, texts_read = 1, 0

-- Ignores an event, and all later ones of its workspace, which must not overtake it. Returns the outcome.
local function ignore(workspace)
  workspace.is_outdated = true
  routings[#routings + 1] = outdated_reply{workspace = workspace_id(workspace), routing = stored_routing(workspace.key)}
  return APPEND_OUTDATED
end

-- Stores a body that several lanes share, unless an earlier part has stored it as `id`. Returns its id.
local function share_body(partition, body, uses, id)
  if id ~= NO_SHARED_BODY and call('HEXISTS', partition.bodies, id) == 1 then
    call('HINCRBY', partition.body_uses, id, decimal(uses))
    return id
  end
  partition.last_body = decimal((partition.last_body or 0) + 1)
  local count = #new_bodies
  new_bodies[count + 1], new_bodies[count + 2] = partition.last_body, body
  new_uses[count + 1], new_uses[count + 2] = partition.last_body, decimal(uses)
  return partition.last_body
end

-- Adds an event with the next number to a lane. `rest` is its metadata behind that number and the time.
local function push(target, position, bytes, rest, body)
  local endpoint, elements = target.endpoint, target.elements
  endpoint.last_seq, target.bytes = endpoint.last_seq + 1, target.bytes + bytes
  endpoint.events_bound, endpoint.bytes_bound = endpoint.events_bound + 1, endpoint.bytes_bound + bytes
  target.last_seq_text = decimal(endpoint.last_seq)
  local metadata = target.last_seq_text .. ' ' .. now_text .. ' ' .. rest
  if elements then
    local count = #elements
    elements[count + 1], elements[count + 2] = metadata, body
  else
    target.elements, target.first_seq, target.first_event = {metadata, body}, endpoint.last_seq, position
    pushed[#pushed + 1] = target
  end
end

-- Gives an event the next number of each endpoint that spills; see `spill/spill.lua`. Returns the other lanes.
local function spill(its_targets)
  local others = {}
  for i = 1, #its_targets do
    local target, endpoint = its_targets[i], its_targets[i].endpoint
    if endpoint.spilled_from == 0 then
      others[#others + 1] = target
    else
      endpoint.last_seq, spilled[endpoint] = endpoint.last_seq + 1, (spilled[endpoint] or 0) + 1
      target.last_seq_text = decimal(endpoint.last_seq)
    end
  end
  return others
end

-- The element of the journal for an event that has just been pushed to these lanes, each of another endpoint.
local function event_element(workspace, its_targets, is_first_part, metadata, body)
  local id, recipients = workspace_id(workspace), {}
  for i = 1, #its_targets do
    local target = its_targets[i]
    recipients[i] = endpoint_id(target.endpoint) .. ':' .. target.last_seq_text .. ' '
  end
  return now_text .. (is_first_part and ' e ' or ' p ') .. id .. ' ' .. metadata .. '\n' .. table.concat(recipients) .. '\n'
    .. (is_first_part and not workspace.deletes_payloads and body or '')
end

-- Reads the numbers of an event's lanes, and returns those whose endpoints exist.
local function next_targets(count)
  local found = {}
  for _ = 1, count do
    local number
    number, event_at = struct.unpack(COUNT_FORMAT, args.events, event_at)
    found[#found + 1] = targets[number] or nil
  end
  return found
end

-- Appends the next event, which has this position in the call. Returns the outcome.
local function append_event(position)
  local owner, routing_version, bytes, content, lane_count, has_texts, is_excluded, published_ms, part_after, part_until, behind =
    fields_of_appended_event(args.events,
      'owner routing_version bytes content lane_count has_texts is_excluded published_ms part_after part_until', event_at)
  event_at = behind
  local workspace, digest, its_targets = owners[owner], args.digests[position], next_targets(lane_count)
  local metadata, body = args.texts[texts_read + 1], args.texts[texts_read + 2]
  texts_read = texts_read + 2 * has_texts
  if workspace.is_outdated then return APPEND_OUTDATED end
  if workspace.routing_version ~= routing_version then return ignore(workspace) end
  local stored_until, body_id = read_partial_event(workspace, digest)
  if stored_until ~= part_after and not seen[digest] then
    if stored_until ~= '' then stored_parts[#stored_parts + 1] = part_reply{event = position, endpoint = stored_until} end
    return ignore(workspace)
  end
  local has_spilled = false
  for i = 1, #its_targets do
    local endpoint = its_targets[i].endpoint
    if endpoint.spilled_from == 0 then endpoint.is_target = true else has_spilled = true end
  end
  if seen[digest] == '' or seen[digest] == content then return APPEND_DUPLICATE end
  if seen[digest] then return APPEND_CONFLICT end
  local in_lanes = has_spilled and spill(its_targets) or its_targets
  local waited = ''
  if published_ms > 0 and now - published_ms >= WAIT_KEPT_FROM_MS then waited = ' ' .. WAITED_PREFIX .. decimal(now - published_ms) end
  if #in_lanes == 1 then
    push(in_lanes[1], position, bytes, metadata .. waited, body)
  elseif #in_lanes > 1 then
    body_id = share_body(workspace.partition, body, #in_lanes, body_id)
    local rest = metadata .. ' ' .. body_id .. waited
    for i = 1, #in_lanes do
      in_lanes[i].endpoint.shares_bodies = 1
      push(in_lanes[i], position, bytes, rest, '')
    end
  end
  if (policy.archives == 1 or has_spilled) and has_texts == 1 and not workspace.is_deleted then
    unwritten[#unwritten + 1] = event_element(workspace, its_targets, stored_until == '', metadata .. waited, body)
  end
  if part_until ~= stored_until then
    -- A part counts as stored only when its lanes have it.
    write_pushed(workspace.partition)
    save_partial_event(workspace, digest, part_until, body_id)
  end
  if part_until ~= '' then return APPEND_PARTIAL end
  local is_stored = lane_count > 0 or stored_until ~= ''
  if is_stored or is_excluded == 0 then seen[digest] = content end
  if is_stored then return APPEND_STORED end
  return workspace.is_deleted and APPEND_WORKSPACE_DELETED or APPEND_UNMATCHED
end

-- Finds the ids of the events from `first` to `last` that a partition has seen.
local function read_seen(hashes, sets, first, last)
  local has_sets = call('EXISTS', unpack(sets, 1, SEEN_SETS)) > 0
  for from, to in chunks(first, last) do
    for i = 1, has_sets and #sets or 0 do
      local found = call('SMISMEMBER', sets[i], unpack(args.digests, from, to))
      for n = 1, #found do
        if found[n] == 1 then seen[args.digests[from + n - 1]] = '' end
      end
    end
    for i = 1, #hashes do
      local found = call('HMGET', hashes[i], unpack(args.digests, from, to))
      for n = 1, #found do
        if found[n] then seen[args.digests[from + n - 1]] = found[n] end
      end
    end
  end
end

-- Appends the events from `first` to `last`. A duplicate renews its id, because a batch may be repeated for longer than the
-- dedupe window until it is durable. A conflict does not.
local function append_to_partition(partition, first, last)
  local hashes = {partition.ids_0, partition.ids_1, partition.ids_2, partition.ids_3, partition.ids_4}
  local sets = {partition.seen_0, partition.seen_1, partition.seen_2, partition.seen_3, partition.seen_4}
  local current = current_seen(partition, hashes, sets)
  read_seen(hashes, sets, first, last)
  local remembered = {}
  for position = first, last do
    local outcome, digest = append_event(position), args.digests[position]
    outcomes[position] = outcome
    if seen[digest] and outcome ~= APPEND_OUTDATED and outcome ~= APPEND_CONFLICT then
      local count = #remembered
      remembered[count + 1], remembered[count + 2] = digest, seen[digest]
    end
  end
  write_pushed(partition)
  call_with_all('HSET', hashes[current], remembered)
end

while event_at <= #args.events do
  local count
  count, event_at = struct.unpack(COUNT_FORMAT, args.events, event_at)
  local owner = fields_of_appended_event(args.events, 'owner', event_at)
  append_to_partition(owners[owner].partition, #outcomes + 1, #outcomes + count)
end

-- The bounds of the backlogs only ever increase. Where one exceeds a limit, all lanes are counted.
local function exceeds_limits(endpoint)
  if endpoint.events_bound <= policy.backlog_events and endpoint.bytes_bound <= policy.backlog_bytes then return false end
  -- The slack lets events be dropped in groups.
  local events = endpoint.events_bound - math.min(SLACK_EVENTS_MAX, math.floor(policy.backlog_events / SLACK_PARTS))
  local bytes = endpoint.bytes_bound - math.min(SLACK_BYTES_MAX, math.floor(policy.backlog_bytes / SLACK_PARTS))
  if events <= policy.backlog_events and bytes <= policy.backlog_bytes then return false end
  -- The trim lists a borrower.
  if redis.pcall('HEXISTS', endpoint.workspace.partition.borrowers, endpoint_path(endpoint)) ~= 1 then return true end
  return events > BORROW_FACTOR * policy.backlog_events or bytes > BORROW_FACTOR * policy.backlog_bytes
end

local to_count, beyond_limits, appends = {}, {}, {}
for i = 1, #targets do
  local endpoint = targets[i] and targets[i].endpoint
  if endpoint and endpoint.is_target and exceeds_limits(endpoint) then
    to_count[#to_count + 1], endpoint.is_target = targets[i].place_at, false
  end
end
for i = 1, #checked do appends[i] = checked[i].appends end
local reply = append_reply{
  outcomes = table.concat(outcomes), now_ms = now_text, ready = ready, pre_leases = table.concat(pre_leases),
  configs = configs, beyond_limits = beyond_limits, routings = routings, stored_parts = stored_parts, appends = appends,
}
if #off_fast_path == 0 and #to_count == 0 then return reply end

-- 4. The rest. Redis creates the functions of these files only if it gets here.
--@include scripts/places lanes/backlog

-- Idle lanes that are suspect, whose lists differ from their records, or that wait for an older generation.
for _, place_at in ipairs(off_fast_path) do
  local lane = load_lane(place_at)
  if lane.state == IDLE then
    if not is_complete(lane) then recount(lane) end
    if Generations.is_oldest(lane) then make_ready(lane) else set_state(lane, HELD) end
  end
end
save()
for _, name in ipairs(ready_lanes) do ready[#ready + 1] = name end

for _, place_at in ipairs(to_count) do
  local endpoint = load_lane(place_at).endpoint
  set_bounds(endpoint, read_all_lanes(endpoint))
  save_endpoint(endpoint)
  if exceeds_limits(endpoint) then
    beyond_limits[#beyond_limits + 1] = endpoint_path(endpoint)
    call('HSET', endpoint.key, 'needs_trim', '1')
  end
end
return reply
