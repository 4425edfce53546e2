-- Leases notices that are due, in the order in which they were recorded if they are due at the same time.
--
--@flags allow-oom
--@include scripts/time
--@records outbox_member
local outbox, notices = args.outbox, args.notices
local due, leased = redis.call('ZRANGEBYSCORE', outbox, '-inf', now, 'LIMIT', 0, args.limit), {}
for i = 1, #due do
  local member = read_outbox_member(due[i])
  redis.call('ZADD', outbox, now + args.lease_ms, due[i])
  local leases = redis.call('HINCRBY', notices, member.id .. ' ' .. member.channel, 1)
  local notice = redis.call('HGET', notices, member.id)
  if not notice then
    redis.call('ZREM', outbox, due[i])
    redis.call('HDEL', notices, member.id .. ' ' .. member.channel)
  end
  leased[i] = notice_reply{id = member.id, channel = member.channel, tries = leases - 1, text = notice}
end
return leased
