-- Runs commands for a run of `migrate`, unless a later run has begun.
--
-- KEYS[1]  the fence: a hash whose field `migration_run` has the number of the latest run
-- KEYS[2…] the keys of the commands
-- ARGV[1]  the number of this run
-- ARGV[2…] per command: its name, its number of arguments, and these, at most some hundreds

-- Returns 1, or 0 if nothing was done because of the fence.
local function run_fenced_commands()
  if redis.call('HGET', KEYS[1], 'migration_run') ~= ARGV[1] then return 0 end
  local at = 2
  while at <= #ARGV do
    local first, last = at + 2, at + 1 + tonumber(ARGV[at + 1])
    redis.call(ARGV[at], unpack(ARGV, first, last))
    at = last + 1
  end
  return 1
end
