-- Removes what the archive has stored.
--
--@flags allow-oom
--@include journal/journal_state
local partition, check = load_journal(args.partition), args.check
local count = args.records - partition.removed
if partition.cuts > args.cuts then
  -- Its elements have moved, so only their times tell them from later ones.
  for _ = 1, args.length do
    local element = call('LINDEX', partition.journal, 0)
    if not element or time_of(element) >= time_of(check) then break end
    remove_first(partition, element)
  end
  save_removed(partition)
elseif count > 0 then
  if string.sub(call('LINDEX', partition.journal, count - 1) or '', 1, #check) ~= check then return end
  call('LTRIM', partition.journal, count, -1)
  partition.removed, partition.removed_bytes = args.records, args.bytes
  save_removed(partition)
  call('HSET', partition.key, 'journal_position', args.position)
end
if partition.gap == args.gap then call('HDEL', partition.key, 'journal_gap') end
for _, stored in ipairs(args.erasures) do
  local later = {}
  for line in string.gmatch(call('HGET', partition.erasures, stored.workspace) or '', '[^\n]+\n') do
    if time_of(line) > stored.until_ms then later[#later + 1] = line end
  end
  if #later == 0 then
    call('HDEL', partition.erasures, stored.workspace)
  else
    call('HSET', partition.erasures, stored.workspace, table.concat(later))
  end
end
local trims = call('HINCRBY', partition.key, 'journal_trims', 1)

local filed = call('HMGET', partition.key, 'journal_filed_position', 'journal_filed_erased_ms', 'journal_filed_trims')
local position, erased_ms = filed[1] or '0', tonumber(filed[2] or 0)
-- Positions have more digits than Lua's numbers.
if #args.position > #position or #args.position == #position and args.position > position then position = args.position end
-- Releases up to 0.3.0 trim without recording which erasures they have stored.
if tonumber(filed[3] or 0) ~= trims - 1 then erased_ms = math.max(erased_ms, now) end
for _, stored in ipairs(args.erasures) do erased_ms = math.max(erased_ms, stored.until_ms) end
call('HSET', partition.key, 'journal_filed_position', position, 'journal_filed_erased_ms', decimal(erased_ms),
  'journal_filed_trims', decimal(trims))
