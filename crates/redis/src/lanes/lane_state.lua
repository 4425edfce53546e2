-- Changes the states of lanes, and their places in the sets of due lanes.
--@include scripts/frame lanes/states lanes/generations
local NO_TOKEN = string.rep('\0', TOKEN_BYTES)

local function due_set(lane)
  local partition = lane.endpoint.workspace.partition
  return lane.pool == SUSPECT and partition.due_suspect or partition.due_healthy
end

-- Whether a lane with events is missing from the healthy ones that are due. Maintenance has to be told of its changes.
local function is_stuck(lane) return lane.state == HELD or lane.pool == SUSPECT end

-- Puts a lane into a state. `due_ms` is its place in the set of due lanes; without it, the lane leaves the set.
local function set_state(lane, state, due_ms)
  if due_ms then
    call('ZADD', due_set(lane), decimal(due_ms), lane_name(lane))
  elseif lane.due_ms > 0 and lane.state ~= HELD then
    call('ZREM', due_set(lane), lane_name(lane))
  end
  if state == HELD or is_stuck(lane) then request_visit(lane.endpoint) end
  -- After a recount, the bytes were an estimate.
  if lane.waiting_events == 0 then lane.waiting_bytes = 0 end
  local was_idle = lane.state == IDLE
  lane.state, lane.due_ms, lane.changed = state, due_ms or state == HELD and now or 0, true
  if was_idle ~= (state == IDLE) and lane.endpoint.generations > 1 then
    Generations.count_busy_lane(lane, was_idle and 1 or -1)
  end
end

-- Moves a lane to a pool. Returns whether it was in the other one.
local function set_pool(lane, pool)
  if lane.pool == pool then return false end
  if lane.due_ms > 0 and lane.state ~= HELD then call('ZREM', due_set(lane), lane_name(lane)) end
  lane.pool, lane.due_ms, lane.changed = pool, 0, true
  request_visit(lane.endpoint)
  return true
end

-- Whether a worker has a lease that has not ended.
local function is_leased(lane)
  return (lane.state == LEASED or lane.state == LEASED_BEFORE_ERASURE) and lane.due_ms > now
end

-- Whether the lane's worker may have events that were erased since. A lane that is held during its attempt loses the state
-- that would say so.
local function may_have_missed_erasure(lane) return lane.state ~= LEASED end

-- Ends a lease. The token can no longer commit.
local function end_lease(lane)
  lane.attempt, lane.changed = NO_TOKEN .. string.sub(lane.attempt, TOKEN_BYTES + 1), true
  lane.followers = 0
  -- If the lease has run out, the caller may set no other state. A step back of the clock must not revive the lease.
  if lane.due_ms <= now and (lane.state == LEASED or lane.state == LEASED_BEFORE_ERASURE) then lane.state = WAITING end
end

-- Whether the workspace's plan includes webhooks.
local function is_entitled(workspace)
  if workspace.is_entitled == nil then
    workspace.is_entitled = includes_webhooks(call('HGET', workspace.key, 'plan'))
  end
  return workspace.is_entitled
end

-- Whether the workspace and the endpoint allow that events are sent.
local function may_send(endpoint) return endpoint.is_enabled == 1 and is_entitled(endpoint.workspace) end

-- Names of lanes that became ready.
local ready_lanes = {}
local function make_ready(lane)
  set_state(lane, READY, now)
  ready_lanes[#ready_lanes + 1] = lane_name(lane)
end
