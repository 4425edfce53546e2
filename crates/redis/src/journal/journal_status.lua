-- Reads the state of journals.
--
--@flags allow-oom
--@include journal/journal_state journal/pause
--@constants JOURNAL_TTL_MS POSITIONS_PER_MS

local function read_fields(partition)
  return call('HMGET', partition.key, 'journal_bytes', 'journal_last_gap', 'journal_trims', 'journal_cleaned_ms',
    'journal_position', 'set_back_ms', 'journal_gap_of', 'journal_earlier_gap', 'replaces',
    'journal_expired_ms', 'journal_filed_position', 'journal_filed_erased_ms', 'journal_filed_trims',
    'journal_removed_bytes', 'journal_gap')
end

-- The list has expired or was deleted, so the number of its records is unknown.
local function record_lost_list(partition)
  load_journal(partition)
  local position = tonumber(call('HGET', partition.key, 'journal_position') or 0)
  add_gap(partition.key, math.floor(position / POSITIONS_PER_MS), now, 0, '')
  call('HDEL', partition.key, 'journal_cut_until')
  partition.removed_bytes = partition.bytes
  save_removed(partition)
end

local function status(partition)
  local erasures = 0
  if call('EXISTS', partition.deferred_gaps, partition.erasures) > 0 then
    add_deferred_gaps(partition)
    erasures = call('HLEN', partition.erasures)
  end
  local stored = read_fields(partition)
  local added_bytes, last_gap, trims, cleaned_ms, position, writes_lost_ms, gap_of, earlier_gap, replaces = unpack(stored, 1, 9)
  local expired_ms, filed_position, filed_erased_ms, filed_trims, removed_bytes, gap = unpack(stored, 10, 15)
  local bytes = math.max(0, (added_bytes or 0) - (removed_bytes or 0))
  local first = call('LINDEX', partition.journal, '0')
  if not first and (bytes > 0 or gap or erasures > 0) then
    if bytes > 0 then record_lost_list(partition) end
    -- Only a file can take the gap or the erasures, and a file needs an element. That changes the status.
    write_journal(partition, {now_text .. ' n'})
    assert(call('EXISTS', partition.journal) == 1, 'the journal cannot be written')
    return status(partition)
  end
  if first and call('PTTL', partition.journal) < JOURNAL_TTL_MS / 2 then
    call('PEXPIRE', partition.journal, JOURNAL_TTL_MS)
  end
  if replaces and not writes_lost_ms then
    -- The release of format 5 has adopted the data, at an unknown time.
    writes_lost_ms = now_text
    call('HSET', partition.key, 'set_back_ms', now_text)
  end
  return journal_reply{
    bytes = bytes, oldest_ms = first and time_of(first),
    has_erasures = erasures > 0, last_gap = last_gap, gap_of = gap_of, earlier_gap = earlier_gap, position = position,
    writes_lost_ms = writes_lost_ms, trims = trims, cleaned_ms = cleaned_ms, expired_ms = expired_ms,
    filed_position = filed_position, filed_erased_ms = filed_erased_ms, filed_trims = filed_trims,
  }
end

local journals = {}
for i, partition in ipairs(args.partitions) do
  local is_ok, result = pcall(status, partition)
  journals[i] = is_ok and result or tostring(type(result) == 'table' and result.err or result)
end
return journals_reply{now_ms = now_text, journals = journals}
