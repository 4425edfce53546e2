-- Records that a process is alive, and forgets those that are not. If Redis has lost its data, stores the format again.
--
-- KEYS[1]  the hash `meta`
-- ARGV[2]  the field of the process
-- ARGV[3]  the record `process`, without its time
-- ARGV[4]  ms after which a silent process is considered dead
-- ARGV[5]  the format that the process writes
-- ARGV[6]  its number of partitions
-- ARGV[7]  `1` if it has an archive
-- Returns {{schema, partitions, raising_from, old_keys, archive_since_ms}, the records of the live processes}.
--
--@flags allow-oom
--@include time
--@records process
--@constants PROCESS_PREFIX
local meta, timeout_ms = KEYS[1], tonumber(ARGV[4])
local is_new = redis.call('HSET', meta, ARGV[2], now_text .. ' ' .. ARGV[3]) == 1
local fields, processes = redis.call('HGETALL', meta), {}
for i = 1, #fields, 2 do
  local is_process = string.sub(fields[i], 1, #PROCESS_PREFIX) == PROCESS_PREFIX
  -- The time lies ahead if the clock has stepped back.
  if is_process and math.abs(now - (read_process(fields[i + 1]).seen_ms or 0)) >= timeout_ms then
    redis.call('HDEL', meta, fields[i])
  elseif is_process then
    processes[#processes + 1] = fields[i + 1]
  end
end
redis.call('HSETNX', meta, 'schema', ARGV[5])
redis.call('HSETNX', meta, 'partitions', ARGV[6])
-- A process that turns the archive on or off.
if is_new and (ARGV[7] == '1') ~= (redis.call('HEXISTS', meta, 'archive_since_ms') == 1) then
  local state = redis.call('HGET', meta, 'archive_state')
  if not state or state == 'linked' then redis.call('HSET', meta, 'archive_state', 'off') end
end
if ARGV[7] == '1' then
  redis.call('HSETNX', meta, 'archive_since_ms', now_text)
  redis.call('HSET', meta, 'archive_seen_ms', now_text)
elseif math.abs(now - (redis.call('HGET', meta, 'archive_seen_ms') or now)) >= timeout_ms then
  redis.call('HDEL', meta, 'archive_since_ms', 'archive_seen_ms')
end
return {redis.call('HMGET', meta, 'schema', 'partitions', 'raising_from', 'old_keys', 'archive_since_ms'), processes}
