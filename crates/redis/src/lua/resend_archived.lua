-- Appends events from the archive, and stores the progress of their replay. `ArchivedResend` has the rules.
--
-- ARGV[4]  the version of the lane generations by which the lanes were named
-- ARGV[5]  the time of the workspace's last erasure, as the caller knows it
-- ARGV[6], ARGV[7], ARGV[8]  the arguments of `put_replay`, or empty
-- ARGV[9], ARGV[10]  the number and the bytes of waiting events that a replay may reach
-- ARGV[11] `1` if the endpoint has missed the events, so that the journal records them as routed to it
-- ARGV[12…] per event its metadata, with its original number, and its body; last, the argument of `count_appends`
-- Returns {result, names of lanes that became ready, the counts of `count_appends`}. The result is `done`, `refused` or
--         `changed` (read the lane generations and call again).
--
--@keys partition key due_healthy due_suspect bodies body_uses replaying visits journal
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time resent
--@keys lane queue kept
--@include resending replay numbering journal
local FIRST_EVENT = 12
local endpoint, is_replay, count = endpoints[1], ARGV[6] ~= '', (#ARGV - FIRST_EVENT) / 2
if not exists(endpoint) then return {'refused', {}, {}} end
if generations_of(endpoint).version ~= ARGV[4] then return {'changed', {}, {}} end
if (call('HGET', endpoint.workspace.key, 'erased_ms') or '0') ~= ARGV[5] then return {'refused', {}, {}} end
local appends, refusal = count_appends()
if refusal then return refusal end

local function has_room()
  local events, bytes = sum_backlog(endpoint.lanes)
  for i = FIRST_EVENT, #ARGV - 1, 2 do bytes = bytes + read_metadata(ARGV[i]).bytes end
  return events == 0 or count == 0 or events + count <= tonumber(ARGV[9]) and bytes <= tonumber(ARGV[10])
end

-- Maintenance forgets resent events when none waits, which a long replay can prevent.
local function forget_delivered_copies()
  if call('HLEN', endpoint.resent) <= 4 * tonumber(ARGV[9]) then return end
  for _, id in ipairs(call('HRANDFIELD', endpoint.resent, 2 * count)) do
    if #waiting_copies(endpoint, id) == 0 then call('HDEL', endpoint.resent, id) end
  end
end

if is_replay then
  if not is_next_replay(endpoint, ARGV[6]) or not has_room() then return {'refused', {}, {}} end
  save_replay(endpoint, ARGV[6], ARGV[7], ARGV[8])
  forget_delivered_copies()
end
local targets = newest_lanes(endpoint)
for i = FIRST_EVENT, #ARGV - 1, 2 do
  local id = read_metadata(ARGV[i]).id
  if is_replay or #waiting_copies(endpoint, id) == 0 then
    delete_dropped(endpoint, id)
    local metadata = push_again(targets, ARGV[i], ARGV[i + 1])
    if ARGV[11] == '1' and policy.archives == 1 then
      local recipient = endpoint_id(endpoint) .. ':' .. decimal(endpoint.last_seq)
      local part = workspace_id(endpoint.workspace) .. ' ' .. metadata .. '\n' .. recipient .. ' \n'
      write_journal(endpoint.workspace.partition, {now_text .. ' p ' .. part})
    end
  end
end
save_and_release()
return {'done', ready_lanes, appends}
