-- Records the outcomes of attempts, of which at least one failed or was made to a disabled endpoint.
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
