-- The rows of an attempts log beyond its limit. Failed attempts stay complete in the list `log_failures`. Of the others, the
-- list `log_summaries` has the summaries. The elements of both lists are the record `numbered_row`.
--@include attempts_log chunks
--@records numbered_row

-- Deletes the oldest elements of a list beyond `count`.
local function keep_newest(list, count)
  if count == 0 then call('DEL', list) else call('LTRIM', list, -count, -1) end
end

local function push_all(list, elements)
  for first, last in chunks(1, #elements) do call('RPUSH', list, unpack(elements, first, last)) end
end

-- Moves the rows beyond the limit, so that the log has exactly the rows that it should have.
local function move_old_rows(endpoint)
  local excess = call('LLEN', endpoint.log) - policy.log_attempts
  if excess <= 0 then return end
  local removed = tonumber(call('HGET', endpoint.key, 'log_removed') or 0)
  local rows, failures, summaries = call('LRANGE', endpoint.log, 0, excess - 1), {}, {}
  for i = 1, #rows do
    local numbered = make_numbered_row(removed + i, rows[i])
    if is_failure(rows[i]) then
      failures[#failures + 1] = numbered
    else
      summaries[#summaries + 1] = string.sub(numbered, 1, (string.find(numbered, '\n', 1, true) or 0) - 1)
    end
  end
  push_all(endpoint.log_failures, failures)
  push_all(endpoint.log_summaries, summaries)
  keep_newest(endpoint.log_failures, policy.log_attempts)
  keep_newest(endpoint.log_summaries, policy.log_events)
  call('LTRIM', endpoint.log, excess, -1)
  call('HSET', endpoint.key, 'log_removed', removed + excess)
end
