-- The followers of a delivered batch. Their rows are in its field `rows`.
--@include lanes/queue logs/attempts_log journal/journal

-- Takes account of the followers that were erased during the request.
local function forget_erased_followers(lane, batch)
  batch.follower_bytes = 0
  for i = 1, batch.followers do
    local event = read_metadata(waiting_metadata(lane, i))
    if is_erased(event) then batch.rows[i] = without_contact(batch.rows[i]) end
    batch.follower_bytes = batch.follower_bytes + event.bytes
  end
end

-- Adds rows to the journal. They are the last ones of an attempts log of this length.
local function journal_rows(endpoint, rows, length)
  local previous_number = number_in_log(endpoint, length - #rows)
  local elements = {}
  for i = 1, #rows do elements[i] = row_element(endpoint, previous_number + i, rows[i]) end
  write_journal(endpoint.workspace.partition, elements)
end

-- Adds the rows to the attempts log. Returns whether it has too many.
local function log_followers(endpoint, batch, ended_ms)
  local times, rows, has_old_rows = decimal(ended_ms) .. ' 0 ', {}, false
  for i = 1, batch.followers do rows[i] = times .. batch.rows[i] end
  if batch.events == batch.followers + 1 then
    local length = 0
    for from, to in chunks(1, #rows) do length = call('RPUSH', endpoint.log, unpack(rows, from, to)) end
    if policy.archives == 1 then journal_rows(endpoint, rows, length) end
    has_old_rows = length > policy.log_attempts + LOG_SLACK
  else
    for i = 1, #rows do
      has_old_rows = log_attempt(endpoint, ended_ms, 0, batch.rows[i], is_skip_or_test(rows[i]))
    end
  end
  return has_old_rows
end
