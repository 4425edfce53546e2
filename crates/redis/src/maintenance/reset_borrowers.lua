-- Deletes a partition's `borrowers`, or one entry of it, and hastens the sweep, which lists the borrowers again.
--
--@flags allow-oom
if args.entry then redis.call('HDEL', args.borrowers, args.entry) else redis.call('UNLINK', args.borrowers) end
redis.call('HDEL', args.partition, 'visits_planned_for')
