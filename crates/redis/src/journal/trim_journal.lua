-- Removes what the archive has stored.
--
-- ARGV[2], ARGV[3]  the number and size of the elements up to the end of the part, including removed ones
-- ARGV[4]  the beginning of its last element
-- ARGV[5]  the position of that element
-- ARGV[6]  its gap, or empty
-- ARGV[7], ARGV[8]  `journal_cuts` when it was read, and the number of its elements
-- ARGV[9…] per workspace its id, and the time of the last erasure to remove
-- Returns the number of trims so far, or 0 if the journal no longer has this part.
--
--@flags allow-oom
--@include journal_state
local partition, check = load_journal(1), ARGV[4]
local count = tonumber(ARGV[2]) - partition.removed
if partition.cuts > tonumber(ARGV[7]) then
  -- Its elements have moved, so only their times tell them from later ones.
  for _ = 1, tonumber(ARGV[8]) do
    local element = call('LINDEX', partition.journal, 0)
    if not element or time_of(element) >= time_of(check) then break end
    remove_first(partition, element)
  end
  save_removed(partition)
elseif count > 0 then
  if string.sub(call('LINDEX', partition.journal, count - 1) or '', 1, #check) ~= check then return 0 end
  call('LTRIM', partition.journal, count, -1)
  partition.removed, partition.removed_bytes = tonumber(ARGV[2]), tonumber(ARGV[3])
  save_removed(partition)
  call('HSET', partition.key, 'journal_position', ARGV[5])
end
if partition.gap == ARGV[6] then call('HDEL', partition.key, 'journal_gap') end
for i = 9, #ARGV, 2 do
  local later = {}
  for line in string.gmatch(call('HGET', partition.erasures, ARGV[i]) or '', '[^\n]+\n') do
    if time_of(line) > tonumber(ARGV[i + 1]) then later[#later + 1] = line end
  end
  if #later == 0 then
    call('HDEL', partition.erasures, ARGV[i])
  else
    call('HSET', partition.erasures, ARGV[i], table.concat(later))
  end
end
return call('HINCRBY', partition.key, 'journal_trims', 1)
