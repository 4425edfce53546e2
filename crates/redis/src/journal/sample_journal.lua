-- Reads elements of a journal at equal distances.
--
--@flags no-writes
--@include journal/journal_state
local journal, sample = load_journal(args.partition).journal, {}
local length = call('LLEN', journal)
local count = math.min(length, args.limit)
for i = 0, count - 1 do
  local element = call('LINDEX', journal, math.floor(i * length / count))
  local workspace = workspace_of(element)
  if workspace then sample[#sample + 1] = sample_reply{workspace = workspace, bytes = #element} end
end
return sample
