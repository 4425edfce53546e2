-- Records the time in which the archive was off as a gap of some journals.
--
--@flags allow-oom
--@include journal_gap
for _, key in ipairs(args.partitions) do add_gap(key, args.since_ms, args.until_ms, 0, '') end
