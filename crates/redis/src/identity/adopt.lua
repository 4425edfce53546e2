-- Lets the numbers of some endpoints jump, and revokes the tokens of their workspace.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries
--@include scripts/frame admin/token_generation identity/jump_target logs/old_rows spill/spill

-- The archive has rows that this data lacks, and new ones must come after them. Recent rows are numbered without gaps, so
-- all of them become old ones.
local function jump_rows(endpoint)
  local attempt = newest_attempt(endpoint)
  if attempt then call('HSET', endpoint.key, 'last_attempt', attempt) end
  OldRows.make_rows_old(endpoint, call('LLEN', endpoint.log))
  call('HSET', endpoint.key, 'log_removed', decimal(jumped(tonumber(call('HGET', endpoint.key, 'log_removed') or 0))))
end

local count = 0
for _, endpoint in ipairs(endpoints) do
  if exists(endpoint) then
    Spill.jump(endpoint, jumped(endpoint.last_seq))
    count = count + 1
    call('HDEL', endpoint.key, 'readings')
    -- A damaged log must not keep sequence numbers from jumping.
    if policy.archives == 1 then pcall(jump_rows, endpoint) end
  end
end
save()
raise_token_generation(workspaces[1].key, partitions[1].key)
return count
