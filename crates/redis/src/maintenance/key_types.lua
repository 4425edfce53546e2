-- Finds keys that have another type than the schema gives them.
--@include scripts/frame
--@constants PARTITION_KEY_TYPES WORKSPACE_KEY_TYPES ENDPOINT_KEY_TYPES LANE_KEY_TYPES
local KeyTypes = {}

function KeyTypes.wrong_key_of(thing, types)
  for _, entry in ipairs(types) do
    local key, expected = thing[entry[1]], entry[2]
    local found = type(key) == 'string' and call('TYPE', key).ok or 'none'
    if found ~= 'none' and found ~= expected then return 'the key ' .. key .. ' is a ' .. found .. ', not a ' .. expected end
  end
  return nil
end

-- Describes the first such key that the script has of an endpoint, its lanes and its owners. Returns nil if there is none.
function KeyTypes.first_wrong(endpoint)
  local wrong = KeyTypes.wrong_key_of(endpoint.workspace.partition, PARTITION_KEY_TYPES)
    or KeyTypes.wrong_key_of(endpoint.workspace, WORKSPACE_KEY_TYPES)
    or KeyTypes.wrong_key_of(endpoint, ENDPOINT_KEY_TYPES)
  for _, lane in ipairs(endpoint.lanes) do wrong = wrong or KeyTypes.wrong_key_of(lane, LANE_KEY_TYPES) end
  return wrong
end

-- Raises an error if there is such a key. Only the first call for an endpoint looks.
function KeyTypes.check(endpoint)
  if endpoint.has_checked_types then return end
  local wrong = KeyTypes.first_wrong(endpoint)
  if wrong then error(wrong) end
  endpoint.has_checked_types = true
end
