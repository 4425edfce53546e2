-- Lets the sequence numbers of some endpoints jump after lost writes, once however many processes do it.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame identity/jump_target spill/spill
local fields = call('HMGET', partitions[1].key, 'is_jumping', 'jumped_to')
local is_jumping, jumped_to = unpack(fields, 1, 2)
local count = 0
for _, endpoint in ipairs(endpoints) do
  if is_jumping and exists(endpoint) and call('HGET', endpoint.key, 'jumped_to') ~= jumped_to then
    Spill.jump(endpoint, jumped(endpoint.last_seq))
    count = count + 1
    call('HSET', endpoint.key, 'record', pack_endpoint(endpoint), 'jumped_to', jumped_to)
    call('HDEL', endpoint.key, 'readings')
  end
end
return count
