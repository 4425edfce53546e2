-- Records the outcomes of attempts that delivered or skipped their events. `commit_failures` also records failures and
-- recoveries of disabled endpoints, and needs more keys.
--
-- ARGV[4]  per lane the record `commit_request`
-- ARGV[5…] per lane the row for the attempts log: the record `row` from `seq` on, and a line with its details; then
--          per batch the record `batch` and, if it was delivered, the rows of its followers
-- Returns {results, lanes whose endpoint has old rows to move, from 1, now in Unix ms}. A result is the record
--         `commit_result`. If the worker has a lease for the next event, the record `lease` follows. The result is empty if
--         `commit_failures` has to record the outcome.
--
--@flags allow-oom
--@keys partition key due_healthy due_suspect bodies body_uses
--@keys workspace key
--@keys endpoint key log
--@keys lane queue kept
local record_failure, record_split, record_recovery
--@include commit
return commit_all()
