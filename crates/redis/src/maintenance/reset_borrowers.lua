-- Deletes a partition's `borrowers` if it has the wrong type, and hastens the sweep, which lists the borrowers again. Until
-- then, their memory cannot be taken back, so waiting for an operator could stop the intake.
--
--@flags allow-oom
local found = redis.call('TYPE', args.borrowers).ok
if found == 'hash' or found == 'none' then return end
redis.call('UNLINK', args.borrowers)
redis.call('HDEL', args.partition, 'visits_planned_for')
