-- The generation of a workspace's tokens. Tokens of earlier generations are revoked.

-- Raises the generation to the current time, or by one if that is more. Returns it.
local function raise_token_generation(workspace_key)
  local generation = math.max(now, (redis.call('HGET', workspace_key, 'token_generation') or 0) + 1)
  redis.call('HSET', workspace_key, 'token_generation', generation)
  return string.format('%.0f', generation)
end
