-- Deletes the oldest elements that a workspace has in a journal. One bounded step.
--
-- This moves the elements in front of them, so readers compare `journal_cuts`, the number of such steps. For the workspaces
-- that were cut last, `journal_cut_until` has `<workspace> <number>,`: so many elements, including removed ones, are not theirs.
--
--@flags allow-oom
--@include journal/journal_state
local BYTES_PER_CALL, ELEMENTS_PER_CALL, ELEMENTS_PER_COMMAND, REMEMBERED_MAX, DELETED = 1048576, 512, 16, 8, '-'
local partition, bytes_max, workspace = load_journal(args.partition), args.bytes_max, args.workspace

local first, others = 0, {}
for name, number in string.gmatch(call('HGET', partition.key, 'journal_cut_until') or '', '([^ ]+) (%d+),') do
  if name == workspace then
    first = math.max(0, tonumber(number) - partition.removed)
  elseif #others < REMEMBERED_MAX then
    others[#others + 1] = name .. ' ' .. number .. ','
  end
end

local elements, read_bytes = {}, 0
local function element_at(index)
  if not elements[index] then
    for i, element in ipairs(call('LRANGE', partition.journal, index, index + ELEMENTS_PER_COMMAND - 1)) do
      elements[index + i - 1], read_bytes = element, read_bytes + #element
    end
  end
  return elements[index]
end

-- Cuts the millisecond that begins at an index, and returns the index behind it. Positions count from its first element, so
-- if another workspace has elements in it, each one that is cut leaves an element of the kind `n`.
local records, deleted, since_ms, until_ms = 0, 0, math.huge, 0
local function cut_millisecond(from)
  local at_ms, behind, is_shared = time_of(elements[from]), from, false
  while element_at(behind) and time_of(elements[behind]) == at_ms do
    local owner = workspace_of(elements[behind])
    if owner and owner ~= workspace then is_shared = true end
    behind = behind + 1
  end
  for index = from, behind - 1 do
    if workspace_of(elements[index]) == workspace then
      local rest = is_shared and decimal(at_ms) .. ' n' or ''
      call('LSET', partition.journal, index, is_shared and rest or DELETED)
      partition.removed_bytes = partition.removed_bytes + #elements[index] - #rest
      records, deleted = records + 1, deleted + (is_shared and 0 or 1)
      since_ms, until_ms = math.min(since_ms, at_ms), math.max(until_ms, at_ms)
    end
  end
  return behind
end

local index, done_until, has_more = first, first, false
while partition.bytes - partition.removed_bytes > bytes_max and element_at(index) do
  if index > first and (read_bytes >= BYTES_PER_CALL or index - first >= ELEMENTS_PER_CALL) then
    has_more = true
    break
  end
  index = cut_millisecond(index)
  -- The last millisecond can get further elements, so the next call begins with it.
  if element_at(index) then done_until = index end
end
local cut_until = workspace .. ' ' .. decimal(partition.removed + done_until) .. ','
call('HSET', partition.key, 'journal_cut_until', cut_until .. table.concat(others))
if deleted > 0 then call('LREM', partition.journal, deleted, DELETED) end
if records > 0 then
  partition.removed = partition.removed + deleted
  save_removed(partition)
  call('HINCRBY', partition.key, 'journal_cuts', 1)
  add_gap(partition.key, since_ms, until_ms, records, workspace)
end
return cut_reply{has_more = has_more, records = records}
