-- The usual summary of an old row, in a third of the bytes of its text: the record `summary`, the record `summary_batch`
-- if the event was sent in one, and the id of the event.
--
-- The field `log_types` of the endpoint's hash lists the event types that summaries refer to, each followed by a space. It
-- only grows.
--@include scripts/policy
--@records summary summary_batch
--@constants ROW_FIELDS SUMMARY_PACKED SUMMARY_RESENT SUMMARY_UUID SUMMARY_BATCH BATCH_WORD ABSENT
local PackedSummary = {}

local TYPES_MAX = 256

function PackedSummary.is_packed(row) return string.byte(row) >= SUMMARY_PACKED end

function PackedSummary.log_types(endpoint) return call('HGET', endpoint.key, 'log_types') or '' end

-- Returns the position of an event type in `log_types`, or nil if it is not there and has no room.
function PackedSummary.type_number(endpoint, event_type)
  local types = endpoint.types
  if not types then
    types = {count = 0, numbers = {}}
    for name in string.gmatch(PackedSummary.log_types(endpoint), '%S+') do
      types.numbers[name], types.count = types.count, types.count + 1
    end
    endpoint.types = types
  end
  if not types.numbers[event_type] and types.count < TYPES_MAX then
    types.numbers[event_type], types.count = types.count, types.count + 1
    call('HSET', endpoint.key, 'log_types', PackedSummary.log_types(endpoint) .. event_type .. ' ')
  end
  return types.numbers[event_type]
end

-- Returns the halves of a contact's hash.
function PackedSummary.contact_halves(contact)
  if contact == ABSENT then return 0, 0 end
  return tonumber(string.sub(contact, 1, 8), 16), tonumber(string.sub(contact, 9), 16)
end

-- Returns the bytes of a UUID in lower case, or nil for any other id.
function PackedSummary.uuid_bytes(id)
  if #id ~= 36 then return nil end
  local a, b, c, d, e = string.match(id, '^([%da-f]+)%-([%da-f]+)%-([%da-f]+)%-([%da-f]+)%-([%da-f]+)$')
  if not a or #a ~= 8 or #b ~= 4 or #c ~= 4 or #d ~= 4 then return nil end
  return struct.pack('>I4I2I2I2I6', tonumber(a, 16), tonumber(b, 16), tonumber(c, 16), tonumber(d, 16), tonumber(e, 16))
end

-- Returns the record `summary_batch` for what is behind the fields of a row. It is empty if nothing is, and nil for the words
-- of a later release.
local packed_batches = {[''] = ''}
function PackedSummary.packed_batch(behind)
  if not packed_batches[behind] then
    local high, low, events = string.match(behind, BATCH_WORD)
    packed_batches[behind] = high and make_summary_batch(tonumber(high, 16), tonumber(low, 16), events)
  end
  return packed_batches[behind]
end

-- Returns the packed summary of a row, or nil if it is not about a delivery or does not fit.
function PackedSummary.of(endpoint, number, row)
  local ended_ms, retry_at_ms, seq, outcome, status, attempt, duration_ms, resent, contact, event_type, id, behind =
    string.match(row, ROW_FIELDS)
  local batch = outcome == 'delivered' and PackedSummary.packed_batch(behind)
  local fits = batch and retry_at_ms == '0' and number < 2 ^ 40 and #seq <= 12
    and #attempt <= 2 and #duration_ms <= 4 and contact ~= '0000000000000000'
  event_type = fits and PackedSummary.type_number(endpoint, event_type)
  if not event_type then return nil end
  local uuid, high, low = PackedSummary.uuid_bytes(id), PackedSummary.contact_halves(contact)
  local flags = SUMMARY_PACKED + (resent == '1' and SUMMARY_RESENT or 0) + (uuid and SUMMARY_UUID or 0)
    + (batch ~= '' and SUMMARY_BATCH or 0)
  return make_summary(flags, number, seq, ended_ms, status, attempt, duration_ms, event_type, high, low)
    .. batch .. (uuid or id)
end

-- Returns a packed summary without its contact, or nil if it has another one.
function PackedSummary.without(row, contact)
  local summary, id_at = read_summary(row)
  local high, low = PackedSummary.contact_halves(contact)
  if summary.contact_high ~= high or summary.contact_low ~= low or high + low == 0 then return nil end
  summary.contact_high, summary.contact_low = 0, 0
  return pack_summary(summary) .. string.sub(row, id_at)
end
