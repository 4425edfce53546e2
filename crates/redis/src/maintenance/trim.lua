-- Enforces an endpoint's limits on events and bytes. One bounded step.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices journal visits borrowers spilled
--@keys workspace key
--@keys endpoint key dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped/limits scripts/all_lanes
local endpoint = endpoints[1]
local is_asked_for = call('HDEL', endpoint.key, 'needs_trim') == 1
if args.only_if_asked_for and not is_asked_for then return trim_reply{} end
local limited = limited_lanes(endpoint)
if exceeds_plain_limits(endpoint, limited) and Spill.begin_if_large(endpoint, limited) then return trim_reply{} end
borrow_if_needed(endpoint, limited, args.lends)
return reduce_backlog(endpoint, limited, args.limit, limits_of(endpoint, args.lends))
