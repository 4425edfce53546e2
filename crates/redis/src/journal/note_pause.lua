-- Records the time in which the archive was off as a gap of a journal.
--
--@flags allow-oom
--@include time journal_gap
local until_ms = args.until_ms or now
-- The clock may have stepped back during the pause.
local since_ms = math.min(args.since_ms, until_ms)
add_gap(args.partition, since_ms, until_ms, 0, '')
