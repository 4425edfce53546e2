-- Records the outcomes of attempts, of which at least one failed or was made to a disabled endpoint.
--
-- ARGV[4]  per lane the record `commit_request`
-- ARGV[5…] per lane the row for the attempts log: the record `row` from `seq` on, and a line with its details; then
--          per batch the record `batch` and, if it was delivered, the rows of its followers
-- Returns the same as `commit`, but no result is empty.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses outbox notices disabled journal visits
--@keys workspace key failures configs audit
--@keys endpoint key log failures dropped dropped_bodies dropped_by_number dropped_by_time drops
--@keys lane queue kept
--@include commit failures
return commit_all({
  delivery = record_delivery,
  skip = record_skip,
  recovery = record_recovery,
  failed_recovery = record_failed_recovery,
  split = record_split,
  late_failure = record_late_failure,
  excused_failure = record_excused_failure,
  failure = record_failure,
})
