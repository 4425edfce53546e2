-- Reads an endpoint's statistics.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame
--@records hour
local endpoint, hours = endpoints[1], {}
local all_lanes, fields = read_all_lanes(endpoint)
for _, lane in ipairs(all_lanes) do
  if read_hour(lane.hour).hour > 0 then hours[#hours + 1] = lane.hour end
end
for i = 1, #fields, 2 do
  if string.match(fields[i], '^hour%.') then hours[#hours + 1] = fields[i + 1] end
end
return stats_reply{now_ms = now_text, hours = hours}
