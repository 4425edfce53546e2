-- Extends a lease to the events behind its head. `LeaseStore::lease_followers` has the rules.
--
--@flags allow-oom
--@include scripts/time scripts/policy lanes/states lease/batch_size
--@records endpoint lane followers_request
--@constants METADATA_BYTES_AND_RESENT METADATA_BODY_ID ELEMENTS_PER_EVENT
-- The sizes of events are known only when they are read. This bounds what is read in vain.
local EVENTS_PER_READ = 32
local endpoint_key, queue, bodies = args.endpoint, args.queue, args.bodies
local request = read_followers_request(args.request)
local records = call('HMGET', endpoint_key, 'record', request.lane_id, batch_size_field(request.lane_id))
local endpoint, lane = read_endpoint(records[1]), read_lane(records[2])
local is_current = lane.attempt == request.attempt and lane.state == LEASED and lane.due_ms > now
  and endpoint.is_enabled == 1 and endpoint.config_version == request.config_version
  and call('LLEN', queue) == ELEMENTS_PER_EVENT * (lane.kept_events + lane.waiting_events)
if not is_current then return {} end

local function read_followers(events_max, bytes_max)
  local wanted, room = math.min(events_max, lane.waiting_events) - 1, bytes_max - request.head_bytes
  local usual_bytes, head_resent = math.max(1, lane.waiting_bytes / lane.waiting_events), decimal(request.head_resent)
  local followers, count, match = {}, 0, string.match
  while count < wanted and room >= 0 do
    local first = ELEMENTS_PER_EVENT * (lane.kept_events + 1 + count)
    local likely = math.min(wanted - count, EVENTS_PER_READ, math.floor(room / usual_bytes) + 1)
    local elements = call('LRANGE', queue, decimal(first), decimal(first + ELEMENTS_PER_EVENT * likely - 1))
    for i = 1, #elements, ELEMENTS_PER_EVENT do
      local metadata, body = elements[i], elements[i + 1]
      local bytes, resent = match(metadata, METADATA_BYTES_AND_RESENT)
      -- An event that cannot be read is reported when it is the head.
      if resent ~= head_resent then return followers end
      room = room - bytes
      if room < 0 then return followers end
      if body == '' and bytes ~= '0' then body = call('HGET', bodies, match(metadata, METADATA_BODY_ID)) or '' end
      count = count + 1
      followers[ELEMENTS_PER_EVENT * count - 1], followers[ELEMENTS_PER_EVENT * count] = metadata, body
    end
  end
  return followers
end

local followers = read_followers(restrict_batch(records[3], request.events_max, request.bytes_max))
local count = #followers / ELEMENTS_PER_EVENT
if count > lane.followers then
  lane.followers = count
  call('HSET', endpoint_key, request.lane_id, pack_lane(lane))
end
return followers
