-- The routing of a workspace, in its hash.
--
-- The field `routing` has JSON. In a large workspace, the routes of the newest endpoints are in the field `added_routes`
-- instead, so that creating an endpoint does not rewrite all others. `routing_text.rs` has its format.

-- Returns both fields as one text, which is empty if the routing was never set.
local function stored_routing(key)
  local fields = redis.call('HMGET', key, 'routing', 'added_routes')
  return (fields[1] or '') .. (fields[2] or '')
end

local function replace_routing(key, version, routing)
  redis.call('HSET', key, 'routing_version', version, 'routing', routing)
  redis.call('HDEL', key, 'added_routes')
end

local function add_route(key, version, route)
  local added = redis.call('HGET', key, 'added_routes') or ''
  redis.call('HSET', key, 'routing_version', version, 'added_routes', added .. route)
end
