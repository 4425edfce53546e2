-- Records the outcomes of attempts that delivered or skipped their events. `commit_failures` also records failures and
-- recoveries of disabled endpoints, and needs more keys.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses journal visits
--@keys workspace key
--@keys endpoint key log
--@keys lane queue kept
--@include lease/outcomes lease/successes
return commit_all({delivery = record_delivery, skip = record_skip})
