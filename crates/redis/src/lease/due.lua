-- Finds the members of sorted sets that are due: lanes, or notices.
--
-- The script writes nothing, but has the same flag as the commit scripts. Redis therefore refuses it whenever it refuses them.
--
--@flags allow-oom
--@include scripts/time
-- Most sets are empty, and one command tells that for so many.
local SETS_PER_CHECK = 16

local found = {}
for first = 1, #args.sets, SETS_PER_CHECK do
  local last = math.min(first + SETS_PER_CHECK - 1, #args.sets)
  if first == last or redis.call('EXISTS', unpack(args.sets, first, last)) > 0 then
    for i = first, last do
      local members = redis.call('ZRANGEBYSCORE', args.sets[i], '-inf', now_text, 'WITHSCORES', 'LIMIT', '0', args.limits[i])
      if members[1] then found[#found + 1] = due_set_reply{position = i, members = members} end
    end
  end
end
return due_reply{now_ms = now_text, sets = found}
