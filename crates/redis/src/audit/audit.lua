-- The audit log of a workspace: a sorted set of entries as JSON, by their number.
--@include outbox/outbox
--@constants AUDIT_ENTRIES_MAX AUDIT_READS_MAX AUDIT_AGE_MS AUDIT_NUMBERS_PER_MS
local Audit = {}

-- Counts an entry about a payload that was read, and deletes the oldest such entries beyond the limit.
function Audit.limit_reads(workspace, number)
  local log, reads = workspace.audit, workspace.audit_reads
  call('ZADD', reads, number, number)
  -- The log may have deleted some since.
  call('ZREMRANGEBYSCORE', reads, '-inf', '(' .. call('ZRANGE', log, 0, 0, 'WITHSCORES')[2])
  for _ = AUDIT_READS_MAX + 1, call('ZCARD', reads) do
    local oldest = call('ZPOPMIN', reads)[1]
    call('ZREMRANGEBYSCORE', log, oldest, oldest)
  end
  call('PEXPIRE', reads, AUDIT_AGE_MS)
end

-- Adds an entry, and a notice about it.
function Audit.record(workspace, id, entry, is_read, is_for_owner)
  local log, partition = workspace.audit, workspace.partition
  local newest = call('ZREVRANGE', log, 0, 0, 'WITHSCORES')[2]
  local number = string.format('%.0f', math.max(now * AUDIT_NUMBERS_PER_MS, (newest or 0) + 1))
  if call('ZADD', log, 'NX', number, entry) == 0 then return end
  call('ZREMRANGEBYSCORE', log, '-inf', string.format('(%.0f', (now - AUDIT_AGE_MS + 1) * AUDIT_NUMBERS_PER_MS))
  if is_read then Audit.limit_reads(workspace, number) end
  call('ZREMRANGEBYRANK', log, 0, -AUDIT_ENTRIES_MAX - 1)
  call('PEXPIRE', log, AUDIT_AGE_MS)
  if Outbox.is_suppressed(partition, 1) then return end
  local notice_id = 'audit-' .. id
  local notice_number = Outbox.store_notice(notice_id, 'audit', workspace, entry)
  call('ZADD', partition.outbox, now_text, make_outbox_member(notice_number, notice_id, AMQP_CHANNEL))
  for _, channel in ipairs(is_for_owner and PEOPLE_CHANNELS or {}) do
    if channel == MAIL_CHANNEL or Outbox.may_have_notice_url(workspace, channel) then
      call('ZADD', partition.outbox, now_text, make_outbox_member(notice_number, notice_id, channel))
    end
  end
end

-- Records that an endpoint was just disabled or enabled automatically.
function Audit.record_automatic(endpoint, actor, action)
  local id = endpoint_id(endpoint) .. '-' .. string.format('%.0f', endpoint.enable_epoch)
  local entry = '{"id":"%s","actor":{"kind":"%s"},"action":"%s","endpoint":"%s"}'
  Audit.record(endpoint.workspace, id, string.format(entry, id, actor, action, endpoint_id(endpoint)))
end
