-- Leases notices that are due, in the order in which they were recorded if they are due at the same time.
--
-- KEYS[1]  the outbox
-- KEYS[2]  the notices
-- ARGV[2]  the maximum number of notices
-- ARGV[3]  the duration of a lease, in ms
-- Returns per notice {id, channel, earlier leases, the record `notice`}. The record is empty if it is gone: a release
--         that does not know the channel has sent the notice on all others.
--
--@flags allow-oom
--@include time
--@records outbox_member
local outbox, notices = KEYS[1], KEYS[2]
local due, leased = redis.call('ZRANGEBYSCORE', outbox, '-inf', now, 'LIMIT', 0, ARGV[2]), {}
for i = 1, #due do
  local member = read_outbox_member(due[i])
  redis.call('ZADD', outbox, now + tonumber(ARGV[3]), due[i])
  local leases = redis.call('HINCRBY', notices, member.id .. ' ' .. member.channel, 1)
  local notice = redis.call('HGET', notices, member.id)
  if not notice then
    redis.call('ZREM', outbox, due[i])
    redis.call('HDEL', notices, member.id .. ' ' .. member.channel)
  end
  leased[i] = {member.id, member.channel, leases - 1, notice or ''}
end
return leased
