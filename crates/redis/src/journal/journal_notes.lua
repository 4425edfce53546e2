-- Reads what waits beside a journal.
--
--@flags no-writes
--@include journal/journal_state
--@constants ERASURES_BYTES_MAX
local WORKSPACES_PER_CALL = 512
local partition = load_journal(args.partition)
local erasures, bytes = {}, 0
for _, workspace in ipairs(call('HRANDFIELD', partition.erasures, WORKSPACES_PER_CALL)) do
  if bytes >= ERASURES_BYTES_MAX then break end
  local lines = call('HGET', partition.erasures, workspace)
  erasures[#erasures + 1], bytes = erasures_reply{workspace = workspace, lines = lines}, bytes + #lines
end
return notes_reply{gap = partition.gap, gap_of = call('HGET', partition.key, 'journal_gap_of'), erasures = erasures}
