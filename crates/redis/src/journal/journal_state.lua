-- For the scripts that read and shorten journals. They have no frame.
--@include journal/journal journal/journal_gap
local call = redis.call

-- Adds the state of its journal to the table of a partition's `JournalKeys`, and returns that.
local function load_journal(partition)
  local fields = call('HMGET', partition.key, 'journal_bytes', 'journal_removed', 'journal_removed_bytes', 'journal_gap',
    'journal_cuts')
  partition.bytes, partition.removed = tonumber(fields[1] or 0), tonumber(fields[2] or 0)
  partition.removed_bytes, partition.gap = tonumber(fields[3] or 0), fields[4]
  partition.cuts = tonumber(fields[5] or 0)
  return partition
end

local function save_removed(partition)
  call('HSET', partition.key, 'journal_removed', decimal(partition.removed),
    'journal_removed_bytes', decimal(partition.removed_bytes))
end

-- The time of an element or of an erasure.
local function time_of(text) return tonumber(string.match(text, '^%d+')) or now end

-- The workspace of an element, or nil if it is of the kind `n`.
local function workspace_of(element) return string.match(element, '^%d+ %a ([^ /]+)') end

local function remove_first(partition, element)
  call('LPOP', partition.journal)
  partition.removed, partition.removed_bytes = partition.removed + 1, partition.removed_bytes + #element
end
