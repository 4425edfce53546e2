-- Records the result of sending a notice.
--
-- KEYS[1]  the outbox
-- KEYS[2]  the notices
-- ARGV[2]  the notice's id
-- ARGV[3]  the channel
-- ARGV[4]  ms until it is due again; `-` if it was sent or given up
-- ARGV[5]  `0` if it was not tried, so its lease does not count
-- Returns 1, or 0 if the notice is no longer there.
--
--@flags allow-oom
--@include time
--@records notice endpoint_notice outbox_member
--@constants CHANNELS
local outbox, notices, id, channel, pause_ms = KEYS[1], KEYS[2], ARGV[2], ARGV[3], tonumber(ARGV[4])
local text = redis.call('HGET', notices, id)
if not text then return 0 end
local notice = read_notice(text)
local member, leases = make_outbox_member(notice.number, id, channel), id .. ' ' .. channel
local score = redis.call('ZSCORE', outbox, member)
-- A notice that waits for the previous one cannot have been sent.
if not score or score == 'inf' then return 0 end

if pause_ms then
  redis.call('ZADD', outbox, now + pause_ms, member)
  if ARGV[5] == '0' and tonumber(redis.call('HGET', notices, leases) or 0) > 0 then
    redis.call('HINCRBY', notices, leases, -1)
  end
  return 1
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
  if redis.call('ZSCORE', outbox, make_outbox_member(notice.number, id, other)) then return 1 end
end
redis.call('HDEL', notices, id)
return 1
