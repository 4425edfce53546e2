-- For the scripts that give numbers to events. See `identity/numbering.rs`.
--@include identity/identity scripts/policy
--@records expectation
--@constants UNKNOWN_IDENTITY WAITING_EVENTS_FIELD

-- Returns an error if a partition lacks something of the record `expectation`. Otherwise sets `appends` in its table to the
-- count with this call, or to 0 if the caller knows no identity. The same command reads the other fields that an append needs.
local function check_appends(partition, expectation)
  local identity, age_min_s, appends_min, own_appends_min, own_field =
    fields_of_expectation(expectation, 'identity age_min_s appends_min own_appends_min own_field')
  local stored = call('HMGET', partition.key, 'identity', 'age_s', 'lost', 'appends', own_field, 'jumped_to', 'is_jumping',
    'seen_set', 'seen_set_ends_ms', 'last_body', WAITING_EVENTS_FIELD)
  local stored_identity, age_s, mark, appends, appended, jumped_to, is_jumping = unpack(stored, 1, 7)
  partition.seen_set, partition.seen_set_ends_ms, partition.last_body, partition.waiting_events = unpack(stored, 8, 11)
  partition.appends = 0
  if identity == UNKNOWN_IDENTITY then return nil end
  -- An empty partition would take every event for one that no endpoint wants.
  if mark or stored_identity ~= identity or tonumber(age_s or 0) < age_min_s then
    return redis.error_reply('LOST a partition lacks the data that this process has seen')
  end
  appends = tonumber(appends or 0)
  if is_jumping or appends < appends_min or own_appends(appended, jumped_to) < own_appends_min then
    return redis.error_reply('SETBACK a partition lacks its last appends; its sequence numbers have to jump first')
  end
  partition.appends, partition.own_field = appends + 1, own_field
  return nil
end

-- Stores that count. The same command writes further fields and values.
local function count_append(partition, ...)
  if partition.appends > 0 then
    local count = decimal(partition.appends)
    call('HSET', partition.key, 'appends', count, partition.own_field, count, ...)
  elseif ... then
    call('HSET', partition.key, ...)
  end
end
