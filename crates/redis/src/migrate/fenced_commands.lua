-- Runs commands for a run of `migrate`, unless a later run has begun.

-- `batch` is a `FencedCommands`. Returns false if nothing was done because of the fence.
local function run_fenced_commands(batch)
  if redis.call('HGET', batch.fence, 'migration_run') ~= batch.run then return false end
  for _, command in ipairs(batch.commands) do
    local first, last = 1, #command
    redis.call(unpack(command, first, last))
  end
  return true
end
