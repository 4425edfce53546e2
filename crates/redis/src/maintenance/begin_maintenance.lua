-- Begins a round of a partition's maintenance. It forgets old event ids, which a full store needs: it refuses the appends
-- that otherwise do so. It also repairs the partition's own times after a step of the clock; see `leases::clock_steps`.
--
--@flags allow-oom
--@include append/seen memory_pressure/memory_usage
--@constants CLOCK_TOLERANCE_MS EXPIRY_SUSPENSION_MS NOTICE_LEASE_MS NOTICE_PAUSE_MS_MAX SEEN_SETS
local SET_ID_BYTES, HASH_ID_BYTES = 46, 54

local stored = call('HMGET', args.partition, 'expiry_suspended_until_ms', 'seen_set', 'seen_set_ends_ms')
local partition = {key = args.partition, seen_set = stored[2], seen_set_ends_ms = stored[3]}
if args.suspends_expiry or (tonumber(stored[1]) or 0) > now + EXPIRY_SUSPENSION_MS then
  call('HSET', args.partition, 'expiry_suspended_until_ms', decimal(now + EXPIRY_SUSPENSION_MS))
end
if (tonumber(partition.seen_set_ends_ms) or 0) > now + policy.dedupe_period_ms + CLOCK_TOLERANCE_MS then
  partition.seen_set_ends_ms = (math.floor(now / policy.dedupe_period_ms) + 1) * policy.dedupe_period_ms
  call('HSET', args.partition, 'seen_set_ends_ms', decimal(partition.seen_set_ends_ms))
end

-- A damaged outbox yields an error, which has no elements. Notifiers report it.
local notice_limit = '(' .. decimal(now + NOTICE_PAUSE_MS_MAX + CLOCK_TOLERANCE_MS)
local late_notices = redis.pcall('ZRANGEBYSCORE', args.outbox, notice_limit, '(+inf', 'LIMIT', 0, args.notices_max)
for i = 1, #late_notices do call('ZADD', args.outbox, decimal(now + NOTICE_LEASE_MS), late_notices[i]) end

local ids_bytes, hashes, sets = 0, args.id_hashes, args.id_sets
if call('EXISTS', unpack(sets, 1, SEEN_SETS)) + call('EXISTS', unpack(hashes, 1, SEEN_SETS)) > 0 then
  current_seen(partition, hashes, sets)
  for i = 1, #hashes do
    ids_bytes = ids_bytes + memory_of(hashes[i], call('HLEN', hashes[i]), HASH_ID_BYTES)
    ids_bytes = ids_bytes + memory_of(sets[i], call('SCARD', sets[i]), SET_ID_BYTES)
  end
end
return round_reply{
  ids_bytes = ids_bytes, releasing = call('SRANDMEMBER', args.releasing, args.repairs_max),
  purging = call('HRANDFIELD', args.purging, args.repairs_max), now_ms = now_text, late_notices = #late_notices,
}
