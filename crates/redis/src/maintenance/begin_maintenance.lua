-- Begins a round of a partition's maintenance. It forgets old event ids, which a full store needs: it refuses the appends
-- that otherwise do so. It also repairs the partition's own times after a step of the clock; see `leases::clock_steps`.
--
-- KEYS[1]  the partition's hash
-- KEYS[2]  its key `releasing`
-- KEYS[3]  its key `purging`
-- KEYS[4], KEYS[5], KEYS[6], KEYS[7], KEYS[8]  its sets of seen ids
-- KEYS[9]  its outbox
-- KEYS[10], KEYS[11], KEYS[12], KEYS[13], KEYS[14]  its hashes of seen ids
-- ARGV[3]  the maximum number of unfinished operations of each kind
-- ARGV[4]  1 to suspend expiry
-- ARGV[5]  the maximum number of notices whose pause is shortened
-- Returns {the memory of the ids in bytes, endpoints that have to be released, endpoints that have to be purged, now in
--         Unix ms, the number of notices whose pause was shortened}.
--
--@flags allow-oom
--@include seen memory_usage
--@constants CLOCK_TOLERANCE_MS EXPIRY_SUSPENSION_MS NOTICE_LEASE_MS NOTICE_PAUSE_MS_MAX
local SET_ID_BYTES, HASH_ID_BYTES = 46, 54

local stored = call('HMGET', KEYS[1], 'expiry_suspended_until_ms', 'seen_set', 'seen_set_ends_ms')
local partition = {key = KEYS[1], seen_set = stored[2], seen_set_ends_ms = stored[3]}
if ARGV[4] == '1' or (tonumber(stored[1]) or 0) > now + EXPIRY_SUSPENSION_MS then
  call('HSET', KEYS[1], 'expiry_suspended_until_ms', decimal(now + EXPIRY_SUSPENSION_MS))
end
if (tonumber(partition.seen_set_ends_ms) or 0) > now + policy.dedupe_period_ms + CLOCK_TOLERANCE_MS then
  partition.seen_set_ends_ms = (math.floor(now / policy.dedupe_period_ms) + 1) * policy.dedupe_period_ms
  call('HSET', KEYS[1], 'seen_set_ends_ms', decimal(partition.seen_set_ends_ms))
end

-- A damaged outbox yields an error, which has no elements. Notifiers report it.
local notice_limit = '(' .. decimal(now + NOTICE_PAUSE_MS_MAX + CLOCK_TOLERANCE_MS)
local late_notices = redis.pcall('ZRANGEBYSCORE', KEYS[9], notice_limit, '(+inf', 'LIMIT', 0, ARGV[5])
for i = 1, #late_notices do call('ZADD', KEYS[9], decimal(now + NOTICE_LEASE_MS), late_notices[i]) end

local ids_bytes = 0
if call('EXISTS', unpack(KEYS, 4, 8)) + call('EXISTS', unpack(KEYS, 10, 14)) > 0 then
  for i = 0, 4 do partition['seen_' .. i], partition['ids_' .. i] = KEYS[4 + i], KEYS[10 + i] end
  local hashes, sets = seen_keys(partition)
  for i = 1, #hashes do
    ids_bytes = ids_bytes + memory_of(hashes[i], call('HLEN', hashes[i]), HASH_ID_BYTES)
    ids_bytes = ids_bytes + memory_of(sets[i], call('SCARD', sets[i]), SET_ID_BYTES)
  end
end
return {ids_bytes, call('SRANDMEMBER', KEYS[2], ARGV[3]), call('HRANDFIELD', KEYS[3], ARGV[3]), now_text, #late_notices}
