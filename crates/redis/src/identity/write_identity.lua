-- Changes the identities of some partitions.
--
-- KEYS[1…] the hashes of the partitions
-- ARGV[2…] for each of them a step, and two arguments for it:
--
--          start    a new identity: gives it to a partition without an identity or a mark
--          age      none: raises the age, once in a second
--          mark     the identity that was read, and the mark: leaves it, unless the identity has changed
--          hold     none: marks the partition for an adoption, and ends the tokens of its workspaces
--          release  a new identity, and up to when the archive has records, or empty without one: ends the adoption
--          setback  the record `expectation`, and `0` or else empty without an archive: records a setback, and begins a
--                   jump if appends are missing
--          jumped   `jumped_to`: ends that jump
-- Returns nothing.
--
--@flags allow-oom
--@include time identity token_generation jump journal_gap
--@records stamp expectation
--@constants UNKNOWN_IDENTITY
-- A process that was away during more adoptions takes the data for another's.
local REPLACED_MAX = 16

-- Records that waited in the lost journal have not reached the archive. Their number is unknown.
local function note_setback(key, stored, archived_ms)
  redis.call('HSET', key, 'set_back_ms', now_text)
  if archived_ms == '' then return end
  local since_ms, records = math.max(tonumber(archived_ms), tonumber(stored.aged_ms or 0)), 0
  local waiting = redis.call('HGET', key, 'journal_gap')
  if waiting and read_gap(waiting).since_ms == 0 then
    -- An earlier adoption of an empty partition lacked the archive, which alone knows when the gap begins.
    since_ms, records = tonumber(archived_ms), read_gap(waiting).records
    redis.call('HDEL', key, 'journal_gap')
  end
  add_gap(key, math.min(now, since_ms), now, records, '')
end

local steps = {}

function steps.setback(key, stored, expectation, archived_ms)
  local expected, appends = read_expectation(expectation), tonumber(stored.appends)
  if stored.identity ~= expected.identity or stored.mark then return end
  note_setback(key, stored, archived_ms)
  local fields = redis.call('HMGET', key, expected.own_field, 'jumped_to')
  local own = own_appends(unpack(fields, 1, 2))
  if appends < expected.appends or own < expected.own_appends then
    -- This is beyond what any process has seen, so no other one finds the same setback.
    local jumped_to = decimal(jumped(math.max(appends, expected.appends)))
    redis.call('HSET', key, 'appends', jumped_to, 'jumped_to', jumped_to, 'is_jumping', '1')
  end
end

function steps.jumped(key, _, jumped_to)
  if redis.call('HGET', key, 'jumped_to') == jumped_to then redis.call('HDEL', key, 'is_jumping') end
end

function steps.start(key, stored, identity)
  if not stored.identity and not stored.mark then redis.call('HSET', key, 'identity', identity) end
end

function steps.age(key, stored)
  if stored.identity and not stored.mark and is_age_due(stored.aged_ms) then
    redis.call('HSET', key, 'age_s', decimal(stored.age_s + 1), 'aged_ms', now_text)
  end
end

function steps.mark(key, stored, read_identity, mark)
  if (stored.identity or UNKNOWN_IDENTITY) == read_identity then redis.call('HSET', key, 'lost', mark) end
end

function steps.hold(key, stored)
  redis.call('HSETNX', key, 'lost', make_stamp(stored.identity or UNKNOWN_IDENTITY, stored.age_s, stored.appends))
  raise_token_generation(key, key)
end

function steps.release(key, stored, identity, archived_ms)
  if not stored.mark then return end
  note_setback(key, stored, archived_ms)
  local replaced, count = '', 0
  local all = read_stamp(stored.mark).identity .. ' ' .. (stored.identity or '') .. ' ' .. (stored.replaces or '')
  for earlier in string.gmatch(all, '%d+') do
    if count < REPLACED_MAX then replaced, count = replaced .. earlier .. ' ', count + 1 end
  end
  redis.call('HSET', key, 'identity', identity, 'replaces', replaced)
  redis.call('HDEL', key, 'lost', 'is_jumping')
end

for i = 1, #KEYS do
  local fields = redis.call('HMGET', KEYS[i], 'identity', 'age_s', 'appends', 'aged_ms', 'replaces', 'lost')
  local stored = {
    identity = fields[1], age_s = fields[2] or 0, appends = fields[3] or 0, aged_ms = fields[4], replaces = fields[5],
    mark = fields[6],
  }
  steps[ARGV[3 * i - 1]](KEYS[i], stored, ARGV[3 * i], ARGV[3 * i + 1])
end
