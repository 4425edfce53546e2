-- Reads what waits beside a journal.
--
-- Returns {gap or nil, its only workspace, erasures}. The erasures are {workspace, its lines}, for some workspaces.
--
--@flags no-writes
--@include journal_state
--@constants ERASURES_BYTES_MAX
local WORKSPACES_PER_CALL = 512
local partition = load_journal(1)
local erasures, bytes = {}, 0
for _, workspace in ipairs(call('HRANDFIELD', partition.erasures, WORKSPACES_PER_CALL)) do
  if bytes >= ERASURES_BYTES_MAX then break end
  local lines = call('HGET', partition.erasures, workspace)
  erasures[#erasures + 1], bytes = {workspace, lines}, bytes + #lines
end
return {partition.gap, call('HGET', partition.key, 'journal_gap_of'), erasures}
