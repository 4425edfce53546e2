-- A backlog that continues in the archive. The rules are those of `store::journal::spill`.
--
-- The field `spilled_from` of the endpoint's record is the cursor plus one, or 0. While it is set, the partition's set `spilled`
-- has the endpoint, and its hash has these fields:
--
-- spilled_since_ms    as in `Spill`
-- spilled_newest_ms   when the last of the spilled events was received
-- spilled_jumps       `<from> <to>,` for each time that the numbers have jumped above the cursor. No event has those behind `from`
--                     and up to `to`.
--
-- The field `spilled_discards` outlasts a spill. It has `<cursor before> <cursor afterwards> <time>,` for each of the last discards.
--@include scripts/frame
--@records retention
--@constants SPILL_STEP_EVENTS SPILL_STEP_BYTES SPILL_DISCARDS_MAX
local Spill = {}

-- Returns the fields of `BacklogRules`, with the times in ms, and whether the workspace deletes payloads.
function Spill.rules(endpoint)
  if endpoint.rules then return endpoint.rules end
  local rules = {age_ms = policy.backlog_age_ms, dropped_retention_ms = policy.dropped_retention_ms}
  endpoint.rules = rules
  if policy.archived_ms == 0 then return rules end
  local workspace = endpoint.workspace
  workspace.retention = workspace.retention or read_retention(call('HGET', workspace.key, 'retention'))
  rules.deletes_payloads = workspace.retention.deletes_payloads == 1
  if rules.deletes_payloads then return rules end
  local kept_ms = math.min(tonumber(workspace.retention.log_age_ms) or policy.archived_ms, policy.archived_ms)
  rules.archived_ms = kept_ms
  rules.may_spill = kept_ms >= rules.age_ms
  if call('HEXISTS', endpoint.key, 'chat_rate') == 1 then return rules end
  if policy.extends_backlog_age == 1 then rules.age_ms = math.max(rules.age_ms, kept_ms) end
  if policy.extends_dropped_retention == 1 then rules.dropped_retention_ms = math.max(rules.dropped_retention_ms, kept_ms) end
  return rules
end

-- Whether limits and memory pressure leave the endpoint's waiting events alone.
function Spill.protects(endpoint) return endpoint.spilled_from > 0 or Spill.rules(endpoint).may_spill end

-- Whether an eviction takes from this dropped list of such an endpoint.
function Spill.has_many_dropped(list) return list.events > SPILL_STEP_EVENTS or list.bytes > SPILL_STEP_BYTES end

-- Returns the highest number that a lane can have.
function Spill.cursor(endpoint) return endpoint.spilled_from > 0 and endpoint.spilled_from - 1 or endpoint.last_seq end

-- Returns the jumps above the cursor, each with `from` and `to`.
function Spill.jumps(endpoint)
  if endpoint.jumps then return endpoint.jumps end
  endpoint.jumps = {}
  for from, to in string.gmatch(call('HGET', endpoint.key, 'spilled_jumps') or '', '(%d+) (%d+),') do
    if tonumber(to) >= endpoint.spilled_from then table.insert(endpoint.jumps, {from = tonumber(from), to = tonumber(to)}) end
  end
  return endpoint.jumps
end

-- Returns the number of spilled events up to a number.
function Spill.events_until(endpoint, seq)
  if endpoint.spilled_from == 0 then return 0 end
  seq = math.min(seq, endpoint.last_seq)
  local events = math.max(0, seq - Spill.cursor(endpoint))
  for _, jump in ipairs(Spill.jumps(endpoint)) do events = events - math.max(0, math.min(seq, jump.to) - jump.from) end
  return events
end

function Spill.events(endpoint) return Spill.events_until(endpoint, endpoint.last_seq) end

-- Returns the number of events in the lanes and in the archive. All lanes must be loaded.
function Spill.waiting(endpoint) return sum_backlog(endpoint.lanes) + Spill.events(endpoint) end

function Spill.since_ms(endpoint) return tonumber(call('HGET', endpoint.key, 'spilled_since_ms')) or 0 end

-- Returns the field `until` of `Spill`.
function Spill.run_end(endpoint)
  local jump = Spill.jumps(endpoint)[1]
  return jump and jump.from or endpoint.last_seq
end

-- The caller saves the endpoint.
function Spill.begin(endpoint)
  if endpoint.spilled_from > 0 or not Spill.rules(endpoint).may_spill then return end
  local partition, path = endpoint.workspace.partition, endpoint_path(endpoint)
  call('SADD', partition.spilled, path)
  call('HSET', endpoint.key, 'spilled_since_ms', now_text)
  call('HDEL', endpoint.key, 'borrows')
  redis.pcall('HDEL', partition.borrowers, path)
  endpoint.spilled_from, endpoint.changed = endpoint.last_seq + 1, true
end

-- For an endpoint that is beyond its limits with these lanes. Returns whether it spills.
function Spill.begin_if_large(endpoint, some_lanes)
  local events, bytes = sum_backlog(some_lanes)
  if events > policy.backlog_events or 2 * bytes > policy.backlog_bytes then Spill.begin(endpoint) end
  save_endpoint(endpoint)
  return endpoint.spilled_from > 0
end

-- Advances the cursor up to a number and past a jump there, and ends the spill at the last number. Returns how many events it
-- has passed. They no longer count as waiting. The caller saves.
function Spill.advance(endpoint, seq)
  if endpoint.spilled_from == 0 then return 0 end
  local passed, cursor = Spill.events_until(endpoint, seq), math.max(seq, Spill.cursor(endpoint))
  for _, jump in ipairs(Spill.jumps(endpoint)) do
    if jump.from <= cursor then cursor = math.max(cursor, jump.to) end
  end
  endpoint.spilled_from, endpoint.jumps, endpoint.changed = cursor + 1, nil, true
  count_waiting(endpoint, -passed)
  if cursor >= endpoint.last_seq then
    endpoint.spilled_from = 0
    call('HDEL', endpoint.key, 'spilled_since_ms', 'spilled_newest_ms', 'spilled_jumps')
    redis.pcall('SREM', endpoint.workspace.partition.spilled, endpoint_path(endpoint))
  end
  return passed
end

-- Remembers that the cursor has left this place by a discard.
function Spill.record_discard(endpoint, cursor_before)
  local discards = {}
  for discard in string.gmatch(call('HGET', endpoint.key, 'spilled_discards') or '', '[^,]+,') do table.insert(discards, discard) end
  table.insert(discards, decimal(cursor_before) .. ' ' .. decimal(Spill.cursor(endpoint)) .. ' ' .. now_text .. ',')
  call('HSET', endpoint.key, 'spilled_discards', table.concat(discards, '', math.max(1, #discards - SPILL_DISCARDS_MAX + 1)))
end

-- Sets the endpoint's last number after lost writes. The caller saves the endpoint.
function Spill.jump(endpoint, last_seq)
  if endpoint.spilled_from == endpoint.last_seq + 1 then
    endpoint.spilled_from = last_seq + 1
  elseif endpoint.spilled_from > 0 then
    local jumps = call('HGET', endpoint.key, 'spilled_jumps') or ''
    call('HSET', endpoint.key, 'spilled_jumps', jumps .. decimal(endpoint.last_seq) .. ' ' .. decimal(last_seq) .. ',')
  end
  endpoint.last_seq, endpoint.changed = last_seq, true
end
