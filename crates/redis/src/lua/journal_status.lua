-- Reads the state of journals.
--
-- Returns {now in Unix ms, journals}. Each is {bytes, time of the first element or 0, number of workspaces whose erasures
--         wait, last gap or nil, trims, time of the last cleaning}, or the error if it is damaged.
--
--@flags allow-oom
--@include journal_state
--@constants JOURNAL_TTL_MS POSITIONS_PER_MS

local function status(partition)
  local first = call('LINDEX', partition.journal, 0)
  if first and call('PTTL', partition.journal) < JOURNAL_TTL_MS / 2 then
    call('PEXPIRE', partition.journal, JOURNAL_TTL_MS)
  end
  if not first and partition.bytes > partition.removed_bytes then
    -- The list has expired or was deleted, so the number of its records is unknown.
    local position = tonumber(call('HGET', partition.key, 'journal_position') or 0)
    add_gap(partition, math.floor(position / POSITIONS_PER_MS), now, 0)
    partition.removed_bytes = partition.bytes
    save_removed(partition)
  end
  local erasures = call('HLEN', partition.erasures)
  if not first and (partition.gap or erasures > 0) then
    write_journal(partition, {now_text .. ' n'})
    first = now_text
  end
  local fields = call('HMGET', partition.key, 'journal_bytes', 'journal_last_gap', 'journal_trims', 'journal_cleaned_ms')
  local bytes = math.max(0, (fields[1] or 0) - partition.removed_bytes)
  return {bytes, first and time_of(first) or 0, erasures, fields[2], fields[3], fields[4]}
end

local journals = {}
for first = 1, #KEYS, 3 do
  local is_ok, result = pcall(function() return status(load_journal(first)) end)
  journals[#journals + 1] = is_ok and result or tostring(type(result) == 'table' and result.err or result)
end
return {now_text, journals}
