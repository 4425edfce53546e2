-- Records that a process is alive, and forgets those that are not. If Redis has lost its data, stores the format again.
--
--@flags allow-oom
--@include scripts/time
--@records process
--@constants PROCESS_PREFIX
local TIME_TO_NOTICE_MS = 2000
local meta, timeout_ms = args.meta, args.timeout_ms
local is_new = redis.call('HSET', meta, args.field, now_text .. ' ' .. args.process) == 1
local fields, processes, interventions = redis.call('HGETALL', meta), {}, false
for i = 1, #fields, 2 do
  local is_process = string.sub(fields[i], 1, #PROCESS_PREFIX) == PROCESS_PREFIX
  -- The time lies ahead if the clock has stepped back.
  if is_process and math.abs(now - (read_process(fields[i + 1]).seen_ms or 0)) >= timeout_ms then
    redis.call('HDEL', meta, fields[i])
  elseif is_process then
    processes[#processes + 1] = fields[i + 1]
  elseif fields[i] == 'interventions' then
    interventions = fields[i + 1]
  end
end
redis.call('HSETNX', meta, 'schema', args.format)
redis.call('HSETNX', meta, 'partitions', args.partitions)
-- A process that turns the archive on or off.
if is_new and args.has_archive ~= (redis.call('HEXISTS', meta, 'archive_since_ms') == 1) then
  local state = redis.call('HGET', meta, 'archive_state')
  if not state or state == 'linked' then redis.call('HSET', meta, 'archive_state', 'off') end
  -- A release of format 6 links the archive without deleting the times of its last pause.
  if state == 'linked' and not args.has_archive then
    redis.call('HDEL', meta, 'archive_began_ms', 'archive_paused_ms', 'archive_known_ms')
  end
end
if args.has_archive then
  -- Processes that run already begin to write journals at their next heartbeat.
  if redis.call('HSETNX', meta, 'archive_since_ms', now_text) == 1 and #processes > 1 then
    redis.call('HSET', meta, 'archive_known_ms', decimal(now + TIME_TO_NOTICE_MS))
  end
  redis.call('HSET', meta, 'archive_seen_ms', now_text)
elseif math.abs(now - (redis.call('HGET', meta, 'archive_seen_ms') or now)) >= timeout_ms then
  -- Until the same archive is back, the first of several pauses counts.
  redis.call('HSETNX', meta, 'archive_began_ms', redis.call('HGET', meta, 'archive_since_ms') or now_text)
  -- The pause counts from the last heartbeat, because a failover may have undone an earlier beginning of it.
  redis.call('HSETNX', meta, 'archive_paused_ms', redis.call('HGET', meta, 'archive_seen_ms'))
  redis.call('HDEL', meta, 'archive_since_ms', 'archive_seen_ms')
end
local format = redis.call('HMGET', meta, 'schema', 'partitions', 'raising_from', 'old_keys', 'archive_since_ms')
return registration_reply{now_ms = now_text, format = format, processes = processes, interventions = interventions}
