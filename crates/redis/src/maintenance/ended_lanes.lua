-- The lanes of generations that have ended; see `lanes/generations.lua`.
--@include maintenance/step dropped/dropped_list lanes/delivered lease/batch_size logs/statistics
--@records ended_generation
local EndedLanes = {}

-- Keeps how far a lane has delivered, for the dropped events that outlast it.
function EndedLanes.remember_delivered(lane)
  local list = DroppedList.of(lane.endpoint)
  if list.events == 0 then return end
  list.delivered_below = math.max(list.delivered_below, delivered_below(lane))
  DroppedList.save(lane.endpoint)
end

-- Deletes the lanes of generations that have ended, once their last commits can no longer be repeated and newer lanes
-- keep enough payloads.
function EndedLanes.delete(endpoint)
  local ended = call('HGET', endpoint.key, 'ended_generations')
  if not ended or ended == '' then return end
  local kept_by_generation, left = {}, {}
  local needed_payloads = endpoint.workspace.deletes_payloads and 0 or policy.log_payloads
  for _, lane in ipairs(endpoint.lanes) do
    local number = Generations.number_of(lane)
    local kept = math.min(lane.kept_events + EventList.count(lane.kept), policy.log_payloads)
    kept_by_generation[number] = (kept_by_generation[number] or 0) + kept
  end
  for text in string.gmatch(ended, '[^,]+') do
    local generation, newer_payloads = read_ended_generation(text), 0
    for number, kept in pairs(kept_by_generation) do
      if number > generation.number then newer_payloads = newer_payloads + kept end
    end
    if generation.ended_ms + policy.lease_ms <= now and newer_payloads >= needed_payloads then
      for _, lane in ipairs(endpoint.lanes) do
        if Generations.number_of(lane) == generation.number then
          EndedLanes.remember_delivered(lane)
          delete_oldest(endpoint, lane.queue, lane.kept_events)
          delete_oldest(endpoint, lane.kept, EventList.count(lane.kept))
          save_hour(endpoint.key, lane.hour)
          call('HDEL', endpoint.key, lane.id, batch_size_field(lane.id))
          lane.kept_events, lane.changed = 0, false
        end
      end
    else
      left[#left + 1] = text .. ','
      if generation.ended_ms + policy.lease_ms > now then plan(endpoint, generation.ended_ms + policy.lease_ms) end
    end
  end
  call('HSET', endpoint.key, 'ended_generations', table.concat(left))
end
