-- Stores the report on a partition's memory, also in a full store.
--
-- KEYS[1]  the partition's hash
-- ARGV[1]  the report
-- Returns nothing.
--
--@flags allow-oom
--@constants MEMORY_REPORT_FIELD
redis.call('HSET', KEYS[1], MEMORY_REPORT_FIELD, ARGV[1])
