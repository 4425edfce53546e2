-- Reads which data some partitions have.
--
--@flags no-writes
--@include scripts/time identity/identity
local function reading_of(partition)
  local fields = redis.pcall('HMGET', partition.key, 'identity', 'age_s', 'appends', 'aged_ms', 'replaces', 'lost',
    args.own_field, 'jumped_to', 'is_jumping')
  if fields.err then return false end
  local identity, age_s, appends, aged_ms, replaces, mark, appended, jumped_to, is_jumping = unpack(fields, 1, 9)
  return identity_reply{
    identity = identity, age_s = age_s, appends = appends, aged_ms = aged_ms, replaces = replaces, mark = mark,
    is_age_due = is_age_due(aged_ms), own_appends = own_appends(appended, jumped_to), jump = is_jumping and jumped_to,
    has_workspace = partition.workspaces and redis.call('EXISTS', partition.workspaces),
  }
end

local readings = {}
for i, partition in ipairs(args.partitions) do readings[i] = reading_of(partition) end
return readings
