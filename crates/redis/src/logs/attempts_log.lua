-- The attempts log of an endpoint, in the list `log`.
--
-- The first line of a row is its summary, the record `row`. Rows are numbered without gaps. The field `log_removed` of the
-- endpoint's hash is how many were removed from the front. Rows beyond the limit are moved to other lists, in groups; see
-- `old_rows`.
--@include scripts/time scripts/policy scripts/names journal/journal maintenance/visits
--@constants SKIPPED_ROW TEST_ROW FAILED_ROW ROW_CONTACT ROW_AROUND_CONTACT ROW_BATCH_EVENTS ABSENT

-- The list may have this many rows more than the limit.
local LOG_SLACK = 256

-- Whether a row is about a skipped event or a test event.
local function is_skip_or_test(row) return (string.find(row, SKIPPED_ROW) or string.find(row, TEST_ROW)) ~= nil end

local function is_failure(row) return string.find(row, FAILED_ROW) ~= nil end

-- Returns the contact of a row, which may have further numbers in front.
local function contact_of(row) return string.match(row, ROW_CONTACT) end

-- Returns what does not identify the contact: the summary without it.
local function without_contact(row) return (string.gsub(row, ROW_AROUND_CONTACT, '%1' .. ABSENT .. '%2')) end

-- Returns a row without its details.
local function summary_of(row) return string.match(row, '^[^\n]*') end

-- Whether the request of a row had further events. Its response may then be about any of them.
local function shares_request(row) return (string.match(row, ROW_BATCH_EVENTS) or '1') ~= '1' end

-- Returns the newest row as the record `numbered_row`, unless it is about a skipped event or a test event.
local function newest_attempt(endpoint)
  local newest = call('LINDEX', endpoint.log, -1)
  if not newest or policy.log_attempts == 0 or is_skip_or_test(newest) then return nil end
  return (call('HGET', endpoint.key, 'log_removed') or 0) + call('LLEN', endpoint.log) .. ' ' .. newest
end

-- The number of the row at this place in the list, from 1.
local function number_in_log(endpoint, position)
  return (endpoint.removed_rows or call('HGET', endpoint.key, 'log_removed') or 0) + position
end

-- The journal's element for a row. Lua copies and hashes every new string, so it is built in one expression.
local function row_element(endpoint, number, row)
  return now_text .. ' a ' .. endpoint_path(endpoint) .. ' ' .. decimal(number) .. ' ' .. row
end

-- Adds a row about an attempt. Returns whether the list has too many rows.
local function add_row(endpoint, ended_ms, retry_at_ms, row)
  local ended, retry_at = ended_ms == now and now_text or decimal(ended_ms), retry_at_ms == 0 and '0' or decimal(retry_at_ms)
  local timed_row = ended .. ' ' .. retry_at .. ' ' .. row
  local rows = call('RPUSH', endpoint.log, timed_row)
  if rows == 1 then
    load_retention(endpoint.workspace)
    request_visit(endpoint, ended_ms + endpoint.workspace.log_age_ms)
  end
  if policy.archives == 1 then
    add_to_journal(endpoint.workspace.partition, row_element(endpoint, number_in_log(endpoint, rows), timed_row))
  end
  return rows > policy.log_attempts + LOG_SLACK
end

-- The same for any row. The last attempt is stored apart while rows about skipped events or test events follow it;
-- `is_skipped` is true for both.
local function log_attempt(endpoint, ended_ms, retry_at_ms, row, is_skipped)
  if is_skipped then
    local attempt = newest_attempt(endpoint)
    if attempt then call('HSET', endpoint.key, 'last_attempt', attempt) end
  end
  return add_row(endpoint, ended_ms, retry_at_ms, row)
end
