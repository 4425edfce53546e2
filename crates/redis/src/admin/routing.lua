-- Reads the routing of a workspace, in order to change it.
--
--@flags no-writes
--@include scripts/time admin/stored_routing
--@constants ADDED_ROUTES_BYTES_MAX REWRITTEN_ROUTES_MAX
if args.only_adds then
  local fields = redis.call('HMGET', args.workspace, 'routing_version', 'added_routes', 'enabled', 'disabled')
  local is_large = tonumber(fields[3] or 0) + tonumber(fields[4] or 0) >= REWRITTEN_ROUTES_MAX
  if is_large and #(fields[2] or '') < ADDED_ROUTES_BYTES_MAX then
    return routing_reply{now_ms = now_text, version_to_add_to = fields[1]}
  end
end
return routing_reply{now_ms = now_text, text = stored_routing(args.workspace)}
