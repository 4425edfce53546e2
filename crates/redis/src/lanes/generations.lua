-- The lane generations of an endpoint: one for each setting of `lanes` whose events are not all gone.
--
-- The field `generations` of an endpoint's hash is the record `generation_list`. Callers read the list before a call, to name
-- its lanes, and a script refuses to work if the version has changed since.
--
-- Lanes of newer generations are held until the older ones are empty, which `move_backlog.lua` speeds up. Busy lanes are counted
-- only if there are several generations. The field `ended_generations` has those that are empty, until their lanes are deleted.
--@include scripts/frame maintenance/visits
--@constants GENERATION_LIST_PATTERN GENERATION_LIST_FORMAT GENERATION_PATTERN GENERATION_FORMAT ENDED_GENERATION_FORMAT
--@constants ENDPOINT_MISSING LANES_CHANGED
local Generations = {}

-- Returns the list of generations, each with `number`, `lanes`, `first_seq` and `busy`.
function Generations.of(endpoint)
  if not endpoint.generation_list then
    local list = {}
    local version, text = string.match(call('HGET', endpoint.key, 'generations') or '0 ', GENERATION_LIST_PATTERN)
    for number, lane_count, first_seq, busy in string.gmatch(text, GENERATION_PATTERN) do
      list[#list + 1] = {
        number = tonumber(number), lanes = tonumber(lane_count), first_seq = tonumber(first_seq), busy = tonumber(busy),
      }
    end
    list.version = version
    endpoint.generation_list = list
  end
  return endpoint.generation_list
end

-- Returns the records of all generations that have lanes, separated by commas. They name the lanes if the hash is gone.
function Generations.stored(endpoint)
  local fields = call('HMGET', endpoint.key, 'ended_generations', 'generations')
  local _, current = string.match(fields[2], GENERATION_LIST_PATTERN)
  return (fields[1] or '') .. current
end

-- Whether the lanes of the call are those that the endpoint has.
function Generations.has_current_lanes(endpoint) return Generations.of(endpoint).version == endpoint.named_version end

-- Returns the reply for an endpoint whose lanes cannot be worked on, or nil. `OnLanes` in `generations.rs` reads it.
function Generations.refusal_of(endpoint)
  if not exists(endpoint) then return redis.status_reply(ENDPOINT_MISSING) end
  if not Generations.has_current_lanes(endpoint) then return redis.status_reply(LANES_CHANGED) end
  return nil
end

function Generations.save(endpoint)
  local list, texts = endpoint.generation_list, {}
  for i = 1, #list do
    local it = list[i]
    texts[i] = string.format(GENERATION_FORMAT, it.number, it.lanes, it.first_seq, it.busy)
  end
  call('HSET', endpoint.key, 'generations', string.format(GENERATION_LIST_FORMAT, list.version, table.concat(texts, ',')))
  endpoint.generations, endpoint.changed = #list, true
end

function Generations.number_of(lane) return tonumber(string.match(lane.id, '^%d+')) end

-- Whether the lane's generation is the oldest one. Only its lanes may send.
function Generations.is_oldest(lane)
  local endpoint = lane.endpoint
  return endpoint.generations <= 1 or Generations.of(endpoint)[1].number == Generations.number_of(lane)
end

-- Ends the oldest generations as long as they have no busy lanes. The newest one stays.
function Generations.end_empty(endpoint)
  local list = Generations.of(endpoint)
  while #list > 1 and list[1].busy == 0 do
    local ended = table.remove(list, 1)
    local before = call('HGET', endpoint.key, 'ended_generations') or ''
    local text = string.format(ENDED_GENERATION_FORMAT, ended.number, ended.lanes, now)
    call('HSET', endpoint.key, 'ended_generations', before .. text .. ',')
    list.version, endpoint.has_new_oldest = list.version + 1, true
    request_visit(endpoint)
  end
end

-- Counts a lane that became busy (1) or idle (-1). When the last lane of the oldest generation becomes idle, that
-- generation ends.
function Generations.count_busy_lane(lane, change)
  local endpoint = lane.endpoint
  local list, number = Generations.of(endpoint), Generations.number_of(lane)
  for i = 1, #list do
    if list[i].number == number then list[i].busy = list[i].busy + change end
  end
  Generations.end_empty(endpoint)
  Generations.save(endpoint)
end
