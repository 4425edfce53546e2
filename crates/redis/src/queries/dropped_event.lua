-- Reads one event of the dropped list.
--
--@flags no-writes
--@keys partition key bodies
--@keys workspace key
--@keys endpoint key dropped dropped_bodies
--@include lanes/shared_bodies dropped/dropped_list
local endpoint = endpoints[1]
local entry = exists(endpoint) and call('HGET', endpoint.dropped, args.event)
if not entry then return false end
local shared_body = shared_body_of(endpoint.workspace.partition, DroppedList.metadata_of(entry))
return dropped_reply{entry = entry, body = call('HGET', endpoint.dropped_bodies, args.event), shared_body = shared_body}
