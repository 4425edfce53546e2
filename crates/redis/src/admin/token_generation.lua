-- The generation of a workspace's tokens. Tokens of earlier generations are revoked. The hash of the partition can have
-- one too, which applies to all of its workspaces. The higher one counts.
--@include scripts/time

-- Raises the generation in a hash to the current time, or by one if that is more. Returns it.
local function raise_token_generation(key, partition_key)
  local function stored(hash) return tonumber(redis.call('HGET', hash, 'token_generation') or 0) end
  local generation = math.max(now, stored(key) + 1, stored(partition_key) + 1)
  redis.call('HSET', key, 'token_generation', generation)
  return string.format('%.0f', generation)
end
