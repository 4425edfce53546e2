-- Charges scans to the budget of their workspace; see `scans.rs`.
--
-- The field `scans` of the workspace's hash has the time of the last charge, and the debt of each kind at that time, in ms.
--
--@flags allow-oom
--@include time
if redis.call('EXISTS', args.workspace) == 0 then return 0 end
local stored = {}
for number in string.gmatch(redis.call('HGET', args.workspace, 'scans') or '', '%d+') do stored[#stored + 1] = number end
local elapsed_ms = math.max(0, now - (stored[1] or now))
local debts, sharers = {}, 0
for kind = 1, args.kinds do
  debts[kind] = math.max(0, (stored[kind + 1] or 0) - elapsed_ms)
  if kind == args.kind or debts[kind] > 0 then sharers = sharers + 1 end
end
debts[args.kind] = math.min(debts[args.kind] + sharers * args.price_ms, args.debt_ms_max)
redis.call('HSET', args.workspace, 'scans', now_text .. ' ' .. table.concat(debts, ' '))
return debts[args.kind]
