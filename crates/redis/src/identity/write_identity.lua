-- Changes the identities of some partitions.
--
--@flags allow-oom
--@include scripts/time identity/identity admin/token_generation identity/jump_target journal/journal_gap
--@records stamp expectation
--@constants UNKNOWN_IDENTITY
-- A process that was away during more adoptions takes the data for another's.
local REPLACED_MAX = 16

-- Records that waited in the lost journal have not reached the archive. Their number is unknown.
local function note_lost_writes(key, stored, archived_ms)
  redis.call('HSET', key, 'set_back_ms', now_text)
  if not archived_ms then return end
  local since_ms, records = math.max(archived_ms, tonumber(stored.aged_ms or 0)), 0
  local waiting = redis.call('HGET', key, 'journal_gap')
  if waiting and read_gap(waiting).since_ms == 0 then
    -- An earlier adoption of an empty partition lacked the archive, which alone knows when the gap begins.
    since_ms, records = archived_ms, read_gap(waiting).records
    redis.call('HDEL', key, 'journal_gap')
  end
  add_gap(key, math.min(now, since_ms), now, records, '')
end

local function stored_of(key)
  local fields = redis.call('HMGET', key, 'identity', 'age_s', 'appends', 'aged_ms', 'replaces', 'lost')
  local identity, age_s, appends, aged_ms, replaces, mark = unpack(fields, 1, 6)
  return {identity = identity, age_s = age_s or 0, appends = appends or 0, aged_ms = aged_ms, replaces = replaces, mark = mark}
end

local function handle_lost_writes(key, expected, archived_ms)
  local stored = stored_of(key)
  if stored.identity ~= expected.identity or stored.mark then return end
  note_lost_writes(key, stored, archived_ms)
  local fields = redis.call('HMGET', key, expected.own_field, 'jumped_to')
  local appends, own = tonumber(stored.appends), own_appends(unpack(fields, 1, 2))
  if appends < expected.appends_min or own < expected.own_appends_min then
    -- This is beyond what any process has seen, so no other one finds the same lost writes.
    local jumped_to = decimal(jumped(math.max(appends, expected.appends_min)))
    redis.call('HSET', key, 'appends', jumped_to, 'jumped_to', jumped_to, 'is_jumping', '1')
  end
end

local function release(key, identity, archived_ms)
  local stored = stored_of(key)
  if not stored.mark then return end
  note_lost_writes(key, stored, archived_ms)
  local replaced, count = '', 0
  local all = read_stamp(stored.mark).identity .. ' ' .. (stored.identity or '') .. ' ' .. (stored.replaces or '')
  for earlier in string.gmatch(all, '%d+') do
    if count < REPLACED_MAX then replaced, count = replaced .. earlier .. ' ', count + 1 end
  end
  redis.call('HSET', key, 'identity', identity, 'replaces', replaced)
  redis.call('HDEL', key, 'lost', 'is_jumping')
end

for _, start in ipairs(args.starts) do
  local stored = stored_of(start.key)
  if not stored.identity and not stored.mark then redis.call('HSET', start.key, 'identity', start.identity) end
end
for _, loss in ipairs(args.losses) do
  local identity = stored_of(loss.key).identity or UNKNOWN_IDENTITY
  if identity == loss.found_identity then redis.call('HSET', loss.key, 'lost', loss.mark) end
end
for _, key in ipairs(args.holds) do
  local stored = stored_of(key)
  redis.call('HSETNX', key, 'lost', make_stamp(stored.identity or UNKNOWN_IDENTITY, stored.age_s, stored.appends))
  raise_token_generation(key, key)
end
for _, adopted in ipairs(args.releases) do release(adopted.key, adopted.identity, adopted.archived_ms) end
for _, lost in ipairs(args.lost_writes) do handle_lost_writes(lost.key, read_expectation(lost.expectation), lost.archived_ms) end
for _, jump in ipairs(args.ended_jumps) do
  if redis.call('HGET', jump.key, 'jumped_to') == jump.jumped_to then redis.call('HDEL', jump.key, 'is_jumping') end
end
-- This is last, because the gap of lost writes begins when the age last rose.
for _, key in ipairs(args.ages) do
  local stored = stored_of(key)
  if stored.identity and not stored.mark and is_age_due(stored.aged_ms) then
    redis.call('HSET', key, 'age_s', decimal(stored.age_s + 1), 'aged_ms', now_text)
  end
end
