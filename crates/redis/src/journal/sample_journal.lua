-- Reads elements of a journal at equal distances.
--
-- ARGV[2]  their maximum number
-- Returns {workspace, size} for each that has a workspace.
--
--@flags no-writes
--@include journal_state
local journal, sample = load_journal(1).journal, {}
local length = call('LLEN', journal)
local count = math.min(length, tonumber(ARGV[2]))
for i = 0, count - 1 do
  local element = call('LINDEX', journal, math.floor(i * length / count))
  if workspace_of(element) then sample[#sample + 1] = {workspace_of(element), #element} end
end
return sample
