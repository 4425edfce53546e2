-- The rows of an attempts log beyond its limit. Failed attempts stay complete in the list `log_failures`. Of the others, the
-- list `log_summaries` has the summaries. The elements of both lists are the record `numbered_row`, or a packed summary.
--@include logs/attempts_log logs/packed_summary scripts/chunks
--@records numbered_row
--@constants NUMBERED_ROW_SEQ NUMBERED_ROW_ENDED_MS
local OldRows = {}

function OldRows.row_number(row)
  return (PackedSummary.is_packed(row) and read_summary(row) or read_numbered_row(row)).number
end

function OldRows.row_seq(row)
  return PackedSummary.is_packed(row) and read_summary(row).seq or tonumber(string.match(row, NUMBERED_ROW_SEQ))
end

function OldRows.row_ended_ms(row)
  return PackedSummary.is_packed(row) and read_summary(row).ended_ms or tonumber(string.match(row, NUMBERED_ROW_ENDED_MS))
end

-- Returns how many old rows of a list have a number below `number`.
function OldRows.count_rows_before(list, number)
  local low, high = 0, call('LLEN', list)
  while low < high do
    local middle = math.floor((low + high) / 2)
    if OldRows.row_number(call('LINDEX', list, middle)) < number then low = middle + 1 else high = middle end
  end
  return low
end

-- Deletes the oldest elements of a list beyond `count`.
function OldRows.keep_newest(list, count)
  if count == 0 then call('DEL', list) else call('LTRIM', list, -count, -1) end
end

-- Removes the oldest recent rows, and adds the failed attempts among them to `log_failures`. Returns the other rows, and
-- their numbers.
function OldRows.take_oldest_rows(endpoint, count)
  if count == 0 then return {}, {} end
  local removed = tonumber(call('HGET', endpoint.key, 'log_removed') or 0)
  local rows, failures, others, numbers = call('LRANGE', endpoint.log, 0, count - 1), {}, {}, {}
  for i = 1, #rows do
    if is_failure(rows[i]) then
      failures[#failures + 1] = make_numbered_row(removed + i, rows[i])
    else
      local position = #others + 1
      others[position], numbers[position] = rows[i], removed + i
    end
  end
  call_with_all('RPUSH', endpoint.log_failures, failures)
  call('LTRIM', endpoint.log, count, -1)
  call('HSET', endpoint.key, 'log_removed', removed + count)
  return others, numbers
end

function OldRows.make_rows_old(endpoint, count)
  local rows, numbers = OldRows.take_oldest_rows(endpoint, count)
  for i = 1, #rows do
    rows[i] = PackedSummary.of(endpoint, numbers[i], rows[i]) or make_numbered_row(numbers[i], summary_of(rows[i]))
  end
  call_with_all('RPUSH', endpoint.log_summaries, rows)
end

-- Moves the rows beyond the limit, so that the log has exactly the rows that it should have.
function OldRows.move(endpoint)
  local excess = call('LLEN', endpoint.log) - policy.log_attempts
  if excess <= 0 then return end
  OldRows.make_rows_old(endpoint, excess)
  OldRows.keep_newest(endpoint.log_failures, policy.log_attempts)
  OldRows.keep_newest(endpoint.log_summaries, policy.log_events)
end
