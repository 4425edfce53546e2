-- The outbox: notices that have to be sent.
--
-- The hash `notices` has the record `notice` under its id. The sorted set `outbox` has the record `outbox_member` for
-- each channel, by the time at which it is due. `<id> <channel>` in `notices` counts how often that was leased.
--
-- Changes of an endpoint's state are published one after the other. The next one waits at `+inf`, and is named by
-- `next <member>`. `last <endpoint>` is the last of them.
--
-- The fields `notices_<channel>` of a workspace's hash have the URLs that get its notices, and `notices_mail` the
-- addresses that it has added.
--@include scripts/frame
--@records notice endpoint_notice outbox_member
--@constants CHANNELS PEOPLE_CHANNELS AMQP_CHANNEL MAIL_CHANNEL OUTBOX_ENTRIES_SUPPRESS DROP_NOTICE_PERIOD_MS
--@constants RECIPIENTS_PREFIX SUPPRESSED_NOTICES_FIELD BEHIND_WARNING_KIND
local Outbox = {}

-- Stores a notice, with the next number unless it has one. Returns its number.
function Outbox.store_notice(id, kind, workspace, details, number)
  local partition = workspace.partition
  number = number or string.format('%016.0f', call('HINCRBY', partition.key, 'notices', 1))
  call('HSET', partition.notices, id, make_notice(number, kind, now, workspace_id(workspace), details))
  return number
end

-- Puts a notice about an endpoint's state behind the previous one, if that is still to be published.
function Outbox.queue_state_change(endpoint, member, due_ms)
  local partition = endpoint.workspace.partition
  local score = call('ZSCORE', partition.outbox, member)
  if score == 'inf' then return end
  if not score then
    local last = 'last ' .. endpoint_id(endpoint)
    local previous = call('HGET', partition.notices, last)
    call('HSET', partition.notices, last, member)
    if previous and call('ZSCORE', partition.outbox, previous) then
      call('HSET', partition.notices, 'next ' .. previous, member)
      due_ms = '+inf'
    end
  end
  call('ZADD', partition.outbox, due_ms, member)
end

-- A damaged workspace may have any URL once it is repaired. An error would interrupt an eviction, and other workspaces would
-- then have to free the memory.
function Outbox.may_have_notice_url(workspace, channel)
  return redis.pcall('HEXISTS', workspace.key, RECIPIENTS_PREFIX .. channel) ~= 0
end

-- Records a notice. If it is recorded already, it is sent again and keeps its place in the order. Only a warning has a
-- cause.
function Outbox.record_notice(id, kind, endpoint, event, reason, count, due_ms, cause)
  local partition = endpoint.workspace.partition
  local recorded = call('HGET', partition.notices, id)
  local details = make_endpoint_notice(endpoint_id(endpoint), event, reason, count, policy.has_reports == 1 and cause or '')
  local stored_kind = reason == 'behind' and BEHIND_WARNING_KIND or kind
  local number = Outbox.store_notice(id, stored_kind, endpoint.workspace, details, read_notice(recorded).number)
  if recorded then
    for _, channel in ipairs(CHANNELS) do call('HDEL', partition.notices, id .. ' ' .. channel) end
  end
  if kind == 'event.dropped' then
    call('ZADD', partition.outbox, due_ms, make_outbox_member(number, id, AMQP_CHANNEL))
  else
    Outbox.queue_state_change(endpoint, make_outbox_member(number, id, AMQP_CHANNEL), due_ms)
  end
  local is_for_people = kind == 'endpoint.disabled' or kind == 'endpoint.warning' or reason == 'recovered'
  for _, channel in ipairs(PEOPLE_CHANNELS) do
    if is_for_people and (channel == MAIL_CHANNEL or Outbox.may_have_notice_url(endpoint.workspace, channel)) then
      call('ZADD', partition.outbox, due_ms, make_outbox_member(number, id, channel))
    elseif recorded then
      call('ZREM', partition.outbox, make_outbox_member(number, id, channel))
    end
  end
end

-- Returns whether the outbox is too full for a notice about drops or a warning. Such notices are only counted then.
function Outbox.is_suppressed(partition, count)
  if call('ZCARD', partition.outbox) < OUTBOX_ENTRIES_SUPPRESS then return false end
  call('HINCRBY', partition.key, SUPPRESSED_NOTICES_FIELD, count)
  return true
end

-- Adds dropped events to the notice of their endpoint, reason and minute. It is due at the end of the minute. The field
-- `noticed_<reason>` of the endpoint's hash has the number at the end of the last such id.
function Outbox.count_drops(endpoint, reason, count)
  local partition, minute = endpoint.workspace.partition, math.floor(now / DROP_NOTICE_PERIOD_MS)
  local prefix, field = 'dropped-' .. endpoint_id(endpoint) .. '-' .. reason .. '-', 'noticed_' .. reason
  local last = tonumber(call('HGET', endpoint.key, field)) or 0
  local id = prefix .. math.max(minute, last)
  local recorded = call('HGET', partition.notices, id)
  local notice = recorded and read_notice(recorded)
  if notice and math.floor(notice.at_ms / DROP_NOTICE_PERIOD_MS) == minute then
    local details = read_endpoint_notice(notice.details)
    details.count = details.count + count
    notice.details = pack_endpoint_notice(details)
    call('HSET', partition.notices, id, pack_notice(notice))
  elseif not Outbox.is_suppressed(partition, count) then
    local number = math.max(minute, last + 1)
    call('HSET', endpoint.key, field, decimal(number))
    Outbox.record_notice(prefix .. number, 'event.dropped', endpoint, '', reason, count, (minute + 1) * DROP_NOTICE_PERIOD_MS)
  end
end
