-- Finds the events that can be resent, with the next numbers.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  only events with a higher number
-- ARGV[6]  the maximum number of events
-- Returns {} (read the lane generations and call again), or {entries of the hash `dropped`, metadata of kept payloads}. The
--         dropped events are in the order of their numbers, the others are not.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key dropped dropped_by_number
--@keys lane queue kept
--@include kept
local endpoint, after, limit = endpoints[1], tonumber(ARGV[5]), tonumber(ARGV[6])
if not exists(endpoint) then return {{}, {}} end
if generations_of(endpoint).version ~= ARGV[4] then return {} end
local dropped, kept = {}, {}
for i, id in ipairs(call('ZRANGEBYSCORE', endpoint.dropped_by_number, '(' .. after, '+inf', 'LIMIT', 0, limit)) do
  dropped[i] = call('HGET', endpoint.dropped, id)
end
for _, lane in ipairs(endpoint.lanes) do
  local age = 0
  local metadata = kept_metadata(lane, age)
  while metadata and seq_of(metadata) > after do
    if not is_erased(read_metadata(metadata)) then kept[#kept + 1] = metadata end
    age = age + 1
    metadata = kept_metadata(lane, age)
  end
end
return {dropped, kept}
