-- Reads what shows whether an endpoint is behind.
--
--@flags no-writes
--@keys partition key
--@keys workspace key
--@keys endpoint key log
--@keys lane
--@include memory_pressure/behind scripts/all_lanes
return Behind.backlog_of(endpoints[1]) or backlog_reply{deliveries = {}}
