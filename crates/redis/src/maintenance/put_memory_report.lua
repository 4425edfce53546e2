-- Stores the report on a partition's memory, also in a full store.
--
--@flags allow-oom
--@constants MEMORY_REPORT_FIELD
redis.call('HSET', args.partition, MEMORY_REPORT_FIELD, args.report)
