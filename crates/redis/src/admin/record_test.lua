-- Adds the row of a test event to an attempts log, unless it is there already.
--
--@keys partition key journal visits
--@keys workspace key
--@keys endpoint key log log_failures log_summaries
--@include scripts/frame logs/old_rows
local endpoint, row = endpoints[1], args.row
if not exists(endpoint) then return nil end
OldRows.move(endpoint)
local last_number = (call('HGET', endpoint.key, 'log_removed') or 0) + call('LLEN', endpoint.log)

-- The rest of a row may be encrypted, and then differs each time.
local summary = string.match(row, '^[^\n]*\n')
local newest = call('LRANGE', endpoint.log, -args.searched_rows, -1)
for i = #newest, 1, -1 do
  if string.sub(string.match(newest[i], '^[^\n]*\n?'), -#summary - 1) == ' ' .. summary then
    return last_number - #newest + i
  end
end
log_attempt(endpoint, now, 0, row, true)
OldRows.move(endpoint)
return last_number + 1
