-- Deletes a partition's `borrowers`, and hastens the sweep, which lists the borrowers again.
--
--@flags allow-oom
redis.call('UNLINK', args.borrowers)
redis.call('HDEL', args.partition, 'visits_planned_for')
