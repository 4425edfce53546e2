-- Reads what the feed needs to know of an endpoint.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include spill/replies
local endpoint = endpoints[1]
if endpoint.spilled_from == 0 then return nil end
local events, bytes = sum_backlog(read_all_lanes(endpoint))
return spill_state_reply{
  spill = reply_of_spill(endpoint), rules = reply_of_rules(endpoint), events = events, bytes = bytes,
  may_send = endpoint.is_enabled == 1 and includes_webhooks(call('HGET', endpoint.workspace.key, 'plan')),
  deletes_payloads = Spill.rules(endpoint).deletes_payloads,
}
