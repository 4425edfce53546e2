-- Records the result of sending a notice.
--
--@flags allow-oom
--@include scripts/time
--@records notice endpoint_notice outbox_member
--@constants CHANNELS
local outbox, notices, id, channel, pause_ms = args.outbox, args.notices, args.id, args.channel, args.pause_ms
local text = redis.call('HGET', notices, id)
if not text then return end
local notice = read_notice(text)
local member, leases = make_outbox_member(notice.number, id, channel), id .. ' ' .. channel
local score = redis.call('ZSCORE', outbox, member)
-- A notice that waits for the previous one cannot have been sent.
if not score or score == 'inf' then return end

if pause_ms then
  redis.call('ZADD', outbox, now + pause_ms, member)
  if not args.was_tried and tonumber(redis.call('HGET', notices, leases) or 0) > 0 then
    redis.call('HINCRBY', notices, leases, -1)
  end
  return
end

redis.call('ZREM', outbox, member)
redis.call('HDEL', notices, leases)
local next_member = redis.call('HGET', notices, 'next ' .. member)
if next_member then
  redis.call('ZADD', outbox, now, next_member)
  redis.call('HDEL', notices, 'next ' .. member)
elseif notice.kind ~= 'audit' then
  local last = 'last ' .. read_endpoint_notice(notice.details).endpoint
  if redis.call('HGET', notices, last) == member then redis.call('HDEL', notices, last) end
end
for _, other in ipairs(CHANNELS) do
  if redis.call('ZSCORE', outbox, make_outbox_member(notice.number, id, other)) then return end
end
redis.call('HDEL', notices, id)
