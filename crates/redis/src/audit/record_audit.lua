-- Adds an entry to the audit log of a workspace, unless it is there already.
--
--@flags allow-oom
--@keys partition key outbox notices
--@keys workspace key audit audit_reads
--@include audit/audit
Audit.record(workspaces[1], args.id, args.entry, args.is_read, args.is_for_owner)
