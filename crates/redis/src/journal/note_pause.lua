-- Records the time in which the archive was off as a gap of a journal.
--
--@flags allow-oom
--@include time journal_gap
local until_ms = args.until_ms or now
-- The clock may have stepped back during the pause.
local since_ms = math.min(args.since_ms, until_ms)
local waiting = redis.call('HGET', args.partition, 'journal_gap')
if waiting and not read_gap(waiting).since_ms then
  -- A gap that cannot be read may have begun at any time.
  redis.call('HDEL', args.partition, 'journal_gap')
  since_ms = 1
end
add_gap(args.partition, since_ms, until_ms, 0, '')
