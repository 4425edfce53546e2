-- Enables a disabled endpoint. On request, it first drops all events that wait, in bounded steps.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled journal visits
--@keys workspace key failures
--@keys endpoint key failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include dropped endpoint_state release backlog all_lanes
local endpoint = endpoints[1]
if endpoint.is_enabled == 1 then return enable_reply{was_enabled = true} end
local last_seq = args.last_seq or endpoint.last_seq

local dropped = 0
if args.discards then
  local function has_waited(event) return event.seq <= last_seq end
  local function has_no_lease(lane) return not is_leased(lane) end
  dropped = drop_oldest(endpoint, args.limit, 'discarded', true, has_waited, has_no_lease)
end
if dropped == args.limit then
  save_and_release()
  return enable_reply{dropped = dropped, continue_until = last_seq}
end
enable(endpoint, 'manual')
release_lanes(endpoint, true)
save()
return enable_reply{dropped = dropped}
