-- Reads the routing of a workspace, in order to change it.
--
-- KEYS[1]  the workspace
-- Returns {routing, now}. The routing is empty if it was never set.
--
--@flags no-writes
--@include time
return {redis.call('HGET', KEYS[1], 'routing') or '', now_text}
