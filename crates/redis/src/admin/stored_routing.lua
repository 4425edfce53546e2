-- The routing of a workspace, in its hash.
--
-- The field `routing` has JSON. In a large workspace, the routes of the newest endpoints are in the field `added_routes`
-- instead, so that creating an endpoint does not rewrite all others. `routing_text.rs` has its format.
--
-- The field `deleted_version` is the routing's version at the last deletion. The workspace counts as deleted while that is the
-- current one. A flag would not do: earlier releases raise the version when they create the workspace again, but clear no flag.
--@constants FIRST_ROUTING_VERSION

-- Returns both fields as one text, which is empty if the routing was never set.
local function stored_routing(key)
  local fields = redis.call('HMGET', key, 'routing', 'added_routes')
  return (fields[1] or '') .. (fields[2] or '')
end

-- Whether the routing is still the one that the caller of a `RoutingChange` has read.
local function is_routing_unchanged(key, change)
  return (redis.call('HGET', key, 'routing_version') or FIRST_ROUTING_VERSION) == change.read_version
end

local function replace_routing(key, change)
  redis.call('HSET', key, 'routing_version', change.version, 'routing', change.text)
  redis.call('HDEL', key, 'added_routes')
end

local function add_route(key, change)
  local added = redis.call('HGET', key, 'added_routes') or ''
  redis.call('HSET', key, 'routing_version', change.version, 'added_routes', added .. change.text)
end
