-- Loads single lanes into the frame.
--
-- The scripts that run for each event load no frame, because its tables cost more than their work. They get the record `place`
-- for each lane in `args.places`, and include this file behind the fast path, for the lanes that are left.
--@include scripts/frame
--@records place

-- The partitions, workspaces, endpoints and lanes of the frame, by the position of their first key.
local loaded = {}

local function add_loaded(things, first_key, thing)
  things[#things + 1], loaded[first_key] = thing, thing
  return thing
end

-- Returns the lane whose place begins at this position.
local function load_lane(place_at)
  local partition_at, workspace_at, endpoint_at, lane_at, lane_id =
    fields_of_place(args.places, 'partition_at workspace_at endpoint_at lane_at lane_id', place_at)
  if loaded[lane_at] then return loaded[lane_at] end
  local records = read_records(KEYS[endpoint_at], {lane_id})
  local partition = loaded[partition_at] or add_loaded(partitions, partition_at, new_partition(partition_at))
  local workspace = loaded[workspace_at] or add_loaded(workspaces, workspace_at, new_workspace(workspace_at, partition))
  local endpoint = loaded[endpoint_at] or add_loaded(endpoints, endpoint_at, new_endpoint(records[1], endpoint_at, workspace))
  local lane = add_loaded(lanes, lane_at, new_lane(records[2], lane_at, endpoint, lane_id))
  table.insert(endpoint.lanes, lane)
  return lane
end
