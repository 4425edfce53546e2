-- Charges scans to the budget of their workspace; see `scans.rs`.
--
-- The field `scans` of the workspace's hash has two numbers for each kind: the time of its last charge, and its debt then, in ms.
--
--@flags allow-oom
--@include scripts/time
-- A kind without a charge for this long no longer runs, and takes no share from the others.
local IDLE_MS = 3000
if redis.call('EXISTS', args.workspace) == 0 then return 0 end
local stored = {}
for number in string.gmatch(redis.call('HGET', args.workspace, 'scans') or '', '%d+') do stored[#stored + 1] = number end
local own_debt, sharers = 0, 1
for kind = 1, args.kinds do
  if not stored[2 * kind] then stored[2 * kind - 1], stored[2 * kind] = 0, 0 end
  local elapsed_ms = now - stored[2 * kind - 1]
  local debt = math.max(0, stored[2 * kind] - math.max(0, elapsed_ms))
  if kind == args.kind then
    own_debt = debt
  elseif debt > 0 and math.abs(elapsed_ms) < IDLE_MS then
    sharers = sharers + 1
  end
end
own_debt = math.min(own_debt + sharers * args.price_ms, args.debt_ms_max)
stored[2 * args.kind - 1], stored[2 * args.kind] = now_text, own_debt
redis.call('HSET', args.workspace, 'scans', table.concat(stored, ' '))
return own_debt
