-- Records the time in which the archive was off as a gap of a journal.
--
--@flags allow-oom
--@include scripts/time journal/pause
--@records gap
local until_ms = args.until_ms or now
-- The clock may have stepped back during the pause.
local gap = make_gap(math.min(args.since_ms, until_ms), until_ms, 0)
-- If the hash is damaged, the script ends before the gap leaves this set.
redis.call('SADD', args.partition.deferred_gaps, gap)
add_pause(args.partition.key, gap)
redis.call('SREM', args.partition.deferred_gaps, gap)
