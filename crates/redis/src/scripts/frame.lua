-- Loads what the call is about: partitions, their workspaces, their endpoints, and lanes of these.
--
-- The keys are in nested order: those of a partition, of its first workspace, of that workspace's first endpoint, and of that
-- endpoint's lanes. Each script lists its keys in `--@keys` lines.
--
-- The frame has the number of partitions; for each its number of workspaces; for each its number of endpoints; for each the
-- version of the lane generations by which its lanes were named, its number of lanes, and the id of each lane within its
-- endpoint (`<generation>.<index>`). It is empty for a script that loads its lanes one by one; see `places`.
--
-- What is not stored reads as zeros.
--@include scripts/time scripts/policy scripts/chunks scripts/names
--@records endpoint lane
--@constants COUNT_FORMAT WAITING_EVENTS_FIELD
local partitions, workspaces, endpoints, lanes = {}, {}, {}, {}

-- `<workspace>/<endpoint>.<generation>.<index>`
local function lane_name(lane) return endpoint_path(lane.endpoint) .. '.' .. lane.id end
-- Every endpoint has a configuration.
local function exists(endpoint) return endpoint.config_version > 0 end

-- Reads the endpoint's record and those of the given lanes.
local function read_records(key, ids)
  if #ids == 1 then return call('HMGET', key, 'record', ids[1]) end
  local records = call('HMGET', key, 'record')
  for first, last in chunks(1, #ids) do
    local found = call('HMGET', key, unpack(ids, first, last))
    for i = 1, #found do records[first + i] = found[i] end
  end
  return records
end

local function load_frame()
  local frame, key, at, count = context.frame, 1, 1, nil
  local function next_count()
    count, at = struct.unpack(COUNT_FORMAT, frame, at)
    return count
  end
  for _ = 1, next_count() do
    local partition
    partition, key = new_partition(key)
    partitions[#partitions + 1] = partition
    for _ = 1, next_count() do
      local workspace
      workspace, key = new_workspace(key, partition)
      workspaces[#workspaces + 1] = workspace
      for _ = 1, next_count() do
        local ids = {}
        local version
        version, at = struct.unpack('>s', frame, at)
        for i = 1, next_count() do ids[i], at = struct.unpack('>s', frame, at) end
        local records = read_records(KEYS[key], ids)
        local endpoint
        endpoint, key = new_endpoint(records[1], key, workspace)
        if version ~= '' then endpoint.named_version = version end
        endpoints[#endpoints + 1] = endpoint
        for i = 1, #ids do
          local lane
          lane, key = new_lane(records[i + 1], key, endpoint, ids[i])
          endpoint.lanes[i], lanes[#lanes + 1] = lane, lane
        end
      end
    end
  end
end
if context.frame ~= '' then load_frame() end

-- The change of the number of waiting events, by partition.
local waiting_change = {}
local function count_waiting(endpoint, change)
  local partition = endpoint.workspace.partition
  waiting_change[partition] = (waiting_change[partition] or 0) + change
end

-- Writes the changed records of an endpoint and its lanes with one command.
local function save_endpoint(endpoint)
  local only = endpoint.lanes[1]
  if #endpoint.lanes == 1 and only.changed then
    if endpoint.changed then
      call('HSET', endpoint.key, 'record', pack_endpoint(endpoint), only.id, pack_lane(only))
    else
      call('HSET', endpoint.key, only.id, pack_lane(only))
    end
    endpoint.changed, only.changed = false, false
    return
  end
  local fields = {}
  if endpoint.changed then fields = {'record', pack_endpoint(endpoint)} end
  for i = 1, #endpoint.lanes do
    local lane = endpoint.lanes[i]
    if lane.changed then
      fields[#fields + 1] = lane.id
      fields[#fields + 1] = pack_lane(lane)
      lane.changed = false
    end
  end
  endpoint.changed = false
  for first, last in chunks(1, #fields) do call('HSET', endpoint.key, unpack(fields, first, last)) end
end

-- Writes everything that has changed.
local function save()
  for i = 1, #endpoints do save_endpoint(endpoints[i]) end
  for partition, change in pairs(waiting_change) do
    if change ~= 0 then call('HINCRBY', partition.key, WAITING_EVENTS_FIELD, decimal(change)) end
  end
  waiting_change = {}
end

-- Reads the records of all lanes of an endpoint, as they are stored. These lanes have no keys. Also returns all
-- fields of its hash.
local function read_all_lanes(endpoint)
  local fields, all = call('HGETALL', endpoint.key), {}
  for i = 1, #fields, 2 do
    if string.match(fields[i], '^%d+%.%d+$') then
      all[#all + 1] = new_lane(fields[i + 1], #KEYS + 1, endpoint, fields[i])
    end
  end
  return all, fields
end

-- Adds the lanes of an endpoint that the call is not about. Their records can be changed, but they have no keys.
local function load_all_lanes(endpoint)
  if endpoint.has_all_lanes then return end
  endpoint.has_all_lanes = true
  local loaded = {}
  for _, lane in ipairs(endpoint.lanes) do loaded[lane.id] = true end
  for _, lane in ipairs(read_all_lanes(endpoint)) do
    if not loaded[lane.id] then endpoint.lanes[#endpoint.lanes + 1] = lane end
  end
end

-- Returns the number of events and bytes that wait in these lanes.
local function sum_backlog(some_lanes)
  local events, bytes = 0, 0
  for i = 1, #some_lanes do
    events, bytes = events + some_lanes[i].waiting_events, bytes + some_lanes[i].waiting_bytes
  end
  return events, bytes
end
