-- Reads the failures in the window of a workspace's error quota.
--
--@flags no-writes
--@keys partition key
--@keys workspace key failures
--@keys endpoint key failures
--@include scripts/frame
local windows = {workspaces[1].failures}
if policy.quota_by_endpoint == 1 then
  windows = {}
  for i = 1, #endpoints do windows[i] = endpoints[i].failures end
end
local failures = {}
for _, window in ipairs(windows) do
  local found = call('ZRANGEBYSCORE', window, '(' .. now - policy.quota_window_ms, '+inf', 'WITHSCORES')
  for i = 1, #found do failures[#failures + 1] = found[i] end
end
return failures
