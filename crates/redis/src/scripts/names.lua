-- The names of workspaces and endpoints, from their keys. The first key of the call is the hash of a partition.
--@constants PARTITION_KIND WORKSPACE_PREFIX ENDPOINT_PREFIX QUEUE_PREFIX

-- Every key begins with the same number of characters before its kind and name.
local FIRST_PARTITION_AT = 1
local PREFIX_BYTES = #KEYS[FIRST_PARTITION_AT] - #PARTITION_KIND

local function workspace_id(workspace) return string.sub(workspace.key, PREFIX_BYTES + #WORKSPACE_PREFIX + 1) end
-- `<workspace>/<endpoint>`
local function endpoint_path(endpoint) return string.sub(endpoint.key, PREFIX_BYTES + #ENDPOINT_PREFIX + 1) end
local function endpoint_id(endpoint) return string.sub(endpoint.key, string.find(endpoint.key, '/', PREFIX_BYTES, true) + 1) end
-- The name of the lane with this queue: `<workspace>/<endpoint>.<generation>.<index>`
local function name_of_queue(queue) return string.sub(queue, PREFIX_BYTES + #QUEUE_PREFIX + 1) end
