-- Replaces the addresses that a workspace has added, and records the notice that asks one of them for a confirmation.
--
--@keys partition key workspaces outbox notices
--@keys workspace key
--@keys endpoint key
--@include outbox/outbox
--@constants RECIPIENTS_PREFIX MAIL_CHANNEL CONFIRMATION_KIND
local workspace, field = workspaces[1], RECIPIENTS_PREFIX .. MAIL_CHANNEL
local partition, id = workspace.partition, args.notice_id
if (call('HGET', workspace.key, field) or '') ~= args.read_addresses then return addresses_reply{is_outdated = true} end
if not call('ZSCORE', partition.workspaces, workspace_id(workspace)) then return addresses_reply{is_missing = true} end
if args.addresses then call('HSET', workspace.key, field, args.addresses) else call('HDEL', workspace.key, field) end
if id and call('HEXISTS', partition.notices, id) == 0 then
  local number = Outbox.store_notice(id, CONFIRMATION_KIND, workspace, make_endpoint_notice('', '', '', '', ''))
  call('ZADD', partition.outbox, now_text, make_outbox_member(number, id, MAIL_CHANNEL))
end
return addresses_reply{}
