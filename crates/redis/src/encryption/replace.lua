-- Replaces values that have not changed since they were read.
--
-- KEYS[1]  a list or hash
-- ARGV[1]  `list` or `hash`
-- ARGV[2…] per value: the position or field of what was read; what was read; the position or field to replace; its new value
-- Returns nothing.
--
local read, write = 'HGET', 'HSET'
if ARGV[1] == 'list' then read, write = 'LINDEX', 'LSET' end
for i = 2, #ARGV, 4 do
  if redis.call(read, KEYS[1], ARGV[i]) == ARGV[i + 1] then redis.call(write, KEYS[1], ARGV[i + 2], ARGV[i + 3]) end
end
