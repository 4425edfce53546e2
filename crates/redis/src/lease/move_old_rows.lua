-- Moves the rows of attempts logs beyond their limit to the lists of old rows.
--
--@flags allow-oom
--@keys partition key
--@keys workspace key
--@keys endpoint key log log_failures log_summaries
--@include scripts/frame logs/old_rows
for i = 1, #endpoints do
  if exists(endpoints[i]) then OldRows.move(endpoints[i]) end
end
