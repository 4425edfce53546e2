-- Deletes a partition's `borrowers`, or one entry of it, and hastens the visits that list the borrowers again.
--
--@flags allow-oom
--@include time
if args.path then
  redis.call('HDEL', args.borrowers, args.path)
  redis.call('ZADD', args.visits, 'LT', now_text, args.path)
else
  redis.call('UNLINK', args.borrowers)
  redis.call('HDEL', args.partition, 'visits_planned_for')
end
