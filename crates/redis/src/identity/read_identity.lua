-- Reads which data some partitions have.
--
-- KEYS     per partition its hash and its key `workspaces`
-- ARGV[2]  the caller's field `appended:<n>`
-- ARGV[3]  `1` to look for workspaces
-- Returns for each {identity, age, appends, when the age last rose, replaced identities, mark, 1 if the age is due to rise,
--         the caller's appends, `jumped_to` while numbers have to jump, 1 if a workspace was found}, or {} if its key is
--         damaged.
--
--@flags no-writes
--@include time identity
local found = {}
for i = 1, #KEYS, 2 do
  local fields = redis.pcall('HMGET', KEYS[i], 'identity', 'age_s', 'appends', 'aged_ms', 'replaces', 'lost', ARGV[2],
    'jumped_to', 'is_jumping')
  local identity, age_s, appends, aged_ms, replaces, mark, appended, jumped_to, is_jumping = unpack(fields, 1, 9)
  found[#found + 1] = fields.err and {} or {
    identity, age_s, appends, aged_ms, replaces, mark, is_age_due(aged_ms) and 1 or 0, own_appends(appended, jumped_to),
    is_jumping and jumped_to, ARGV[3] == '1' and redis.call('EXISTS', KEYS[i + 1]) or 0,
  }
end
return found
