-- Writes the journal of a partition, in the list `journal`. See `store::journal`.
--
-- An element is the time, a letter for its kind, and the rest, separated by spaces:
--
-- e  <workspace> <metadata from `bytes` on>, a line with `<endpoint>:<seq> ` for each recipient, and the body
-- p  the same for a further part of the event, without the body
-- a  <workspace>/<endpoint> and the record `numbered_row`
-- d  <workspace>/<endpoint> and the record `drop`, which `RECORDS_COPIES_MARK` may follow
-- r  <workspace>/<endpoint> and the record `requeued`
-- n  nothing
--
-- The partition's hash has its state. The first three fields count from the beginning, and never fall:
--
-- journal_bytes                            the size of all elements that were added
-- journal_removed, journal_removed_bytes   the number and size of those that were trimmed or cut
-- journal_position, journal_trims          as in `JournalPart` and `JournalStatus`, like `journal_cleaned_ms`
-- journal_expired_ms, journal_filed_*      as in `JournalStatus`; see `trim_journal.lua`
-- journal_cuts, journal_cut_until          see `cut_journal_of.lua`
--@include scripts/time scripts/chunks scripts/names
--@constants JOURNAL_TTL_MS

-- A damaged journal must not fail a delivery. `journal_status` reports it.
local function write_journal(partition, elements)
  for from, to in chunks(1, #elements) do
    local length, bytes = redis.pcall('RPUSH', partition.journal, unpack(elements, from, to)), 0
    if type(length) ~= 'number' then return end
    if length == to then redis.call('PEXPIRE', partition.journal, JOURNAL_TTL_MS) end
    for i = from, to do bytes = bytes + #elements[i] end
    redis.call('HINCRBY', partition.key, 'journal_bytes', decimal(bytes))
  end
end

-- A script can collect the elements of a partition in `unwritten`, and write them in one command.
local function add_to_journal(partition, element)
  if not partition.unwritten then return write_journal(partition, {element}) end
  partition.unwritten[#partition.unwritten + 1] = element
end

local function journal_of_endpoint(endpoint, kind, text)
  add_to_journal(endpoint.workspace.partition, now_text .. ' ' .. kind .. endpoint_path(endpoint) .. ' ' .. text)
end
