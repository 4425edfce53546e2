-- Reads the routing of a workspace, in order to change it.
--
-- KEYS[1]  the workspace
-- ARGV[2]  `1` if the change only adds a route
-- Returns {routing, now, 0}. The routing is empty if it was never set. If the route can be added without rewriting the others,
--         returns {empty, now, the version of the routing}.
--
--@flags no-writes
--@include time routing
--@constants ADDED_ROUTES_BYTES_MAX REWRITTEN_ROUTES_MAX
if ARGV[2] == '1' then
  local fields = redis.call('HMGET', KEYS[1], 'routing_version', 'added_routes', 'enabled', 'disabled')
  local is_large = tonumber(fields[3] or 0) + tonumber(fields[4] or 0) >= REWRITTEN_ROUTES_MAX
  if is_large and #(fields[2] or '') < ADDED_ROUTES_BYTES_MAX then return {'', now_text, fields[1]} end
end
return {stored_routing(KEYS[1]), now_text, 0}
