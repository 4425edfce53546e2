-- Reads which spilled events of an endpoint were discarded.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key
--@include scripts/frame
local discards = {}
for after, last_seq, at_ms in string.gmatch(call('HGET', endpoints[1].key, 'spilled_discards') or '', '(%d+) (%d+) (%d+),') do
  discards[#discards + 1] = discarded_spill_reply{after = tonumber(after), last_seq = tonumber(last_seq), at_ms = tonumber(at_ms)}
end
return discards
