-- Records the outcomes of attempts that delivered or skipped their events. `commit_failures` also records failures and
-- recoveries of disabled endpoints, and needs more keys.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses journal visits
--@keys workspace key
--@keys endpoint key log
--@keys lane queue kept
--@include lease/outcomes lease/successes
return Outcomes.commit_all({delivery = Successes.record_delivery, skip = Successes.record_skip})
