-- How far a lane has delivered. Dropped events below that can no longer be sent in order.
--@include lanes/kept

-- Returns the number of the lane's last delivered event plus one. A lane that the release of format 3 has written last
-- lacks that field. Its newest kept payload then stands in, although that event may have been skipped.
local function delivered_below(lane)
  if lane.delivered_below > 0 then return lane.delivered_below end
  local newest = kept_metadata(lane, 0)
  return newest and seq_of(newest) + 1 or 1
end
