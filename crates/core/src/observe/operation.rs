//! The store operations, as the metrics count them. Each has the name of its method. A test checks that dashboards and alerts use only these names.

use std::fmt;

use crate::names;

names! {
    /// A store operation. Labels `recadero_store_operation_duration_seconds`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
    pub enum StoreOperation {
        /// Append events to lanes, and lease the lanes that were idle.
        Append = "append",
        /// Read rows of an endpoint's attempts log.
        Attempts = "attempts",
        /// Read entries of the audit log.
        AuditLog = "audit_log",
        /// Lease lanes.
        Claim = "claim",
        /// Record the outcomes of attempts.
        Commit = "commit",
        /// Read how many events the conditions of an endpoint have excluded.
        ConditionHours = "condition_hours",
        /// Count the events that conditions have let through or excluded.
        CountConditions = "count_conditions",
        /// Cut the history of an endpoint to free memory.
        CutHistory = "cut_history",
        /// Delete the oldest records that wait for the archive.
        CutJournal = "cut_journal",
        /// Delete an endpoint.
        DeleteEndpoint = "delete_endpoint",
        /// Delete a workspace.
        DeleteWorkspace = "delete_workspace",
        /// Disable an endpoint on request.
        Disable = "disable",
        /// Read an endpoint's dropped list.
        Dropped = "dropped",
        /// Find lanes that are due.
        Due = "due",
        /// Enable an endpoint.
        Enable = "enable",
        /// Read an endpoint.
        Endpoint = "endpoint",
        /// Read all endpoints of a workspace.
        Endpoints = "endpoints",
        /// Read some endpoints of a workspace.
        EndpointsAmong = "endpoints_among",
        /// Delete all keys with a prefix, after a benchmark.
        Erase = "erase",
        /// Erase the data of a contact.
        EraseContact = "erase_contact",
        /// Evict the backlog of an endpoint under memory pressure, or warn its owner of that.
        Evict = "evict",
        /// Find endpoints by their id or URL.
        FindEndpoints = "find_endpoints",
        /// Find the workspaces that received an event.
        FindEvent = "find_event",
        /// Read a text that expires.
        Get = "get",
        /// Read and delete a text that expires.
        GetAndDelete = "get_and_delete",
        /// Return a lease whose attempt was not started.
        GiveBack = "give_back",
        /// Record that a deliverer is alive.
        Heartbeat = "heartbeat",
        /// Read or change the pause, the recalls and the busy hosts.
        Interventions = "interventions",
        /// Read what became of an endpoint's events.
        History = "history",
        /// Read how much waits for the archive.
        JournalStatus = "journal_status",
        /// Read the kept payloads of an endpoint.
        KeptPayloads = "kept_payloads",
        /// Extend a lease to the further events of a batch.
        LeaseFollowers = "lease_followers",
        /// Lease notices that are due.
        LeaseNotices = "lease_notices",
        /// Record that a deliverer stops.
        Leave = "leave",
        /// Find the payload of an event, and its place in the queue.
        LocateEvent = "locate_event",
        /// Read how far back an attempts log reaches.
        LogReach = "log_reach",
        /// Run a step of maintenance: limits, retention and repair.
        Maintain = "maintain",
        /// Read what the memory of each server is used for.
        MemoryReports = "memory_reports",
        /// Read how much memory the servers use.
        MemoryUsage = "memory_usage",
        /// Read the addresses that a workspace has added for its notices.
        NoticeAddresses = "notice_addresses",
        /// Read the URLs that get the notices of a workspace.
        NoticeUrls = "notice_urls",
        /// Notify a deliverer of lanes that have become ready.
        NotifyReady = "notify_ready",
        /// Read the counters of the whole store, and endpoints that need attention.
        Overview = "overview",
        /// Read the counters of partitions.
        PartitionStats = "partition_stats",
        /// Wait until appended events are durable.
        Persist = "persist",
        /// Create or update an endpoint.
        PutEndpoint = "put_endpoint",
        /// Store a text that expires.
        PutIfAbsent = "put_if_absent",
        /// Record what the memory of a partition is used for.
        PutMemoryReport = "put_memory_report",
        /// Change the addresses that a workspace has added for its notices.
        PutNoticeAddresses = "put_notice_addresses",
        /// Set a URL that gets the notices of a workspace.
        PutNoticeUrl = "put_notice_url",
        /// Store the record of a replay.
        PutReplay = "put_replay",
        /// Create or update a workspace.
        PutWorkspace = "put_workspace",
        /// Read the error quota's window.
        Quota = "quota",
        /// Read records that wait for the archive.
        ReadJournal = "read_journal",
        /// Add an entry to the audit log.
        RecordAudit = "record_audit",
        /// Add a test event to an attempts log.
        RecordTest = "record_test",
        /// Renew a lease for the time limit of its endpoint.
        Renew = "renew",
        /// Read the last replay of an endpoint.
        Replay = "replay",
        /// Find endpoints with a running replay.
        Replaying = "replaying",
        /// Append delivered or dropped events again, or withdraw such copies.
        Resend = "resend",
        /// Begin a spill, read it, or move events between the lanes and the archive.
        Spill = "spill",
        /// Find the events that can be resent.
        Resendable = "resendable",
        /// Put dropped events back into their lanes.
        Restore = "restore",
        /// Remove the events that another sender has delivered, and enable the endpoint.
        HandOver = "hand_over",
        /// Read the lanes of an endpoint that wait for a retry.
        Retrying = "retrying",
        /// Revoke a workspace's tokens.
        RevokeTokens = "revoke_tokens",
        /// Read the routing of a workspace.
        Routing = "routing",
        /// Search workspaces and endpoints for a text.
        Search = "search",
        /// Record the result of sending a notice.
        Settle = "settle",
        /// Read an endpoint's statistics.
        Stats = "stats",
        /// Read the generation of a workspace's tokens.
        TokenGeneration = "token_generation",
        /// Remove records that the archive has stored.
        TrimJournal = "trim_journal",
        /// Retry or skip an event that has failed.
        Unblock = "unblock",
        /// Read a workspace.
        Workspace = "workspace",
        /// List workspaces.
        Workspaces = "workspaces",
    }
    with all_as_slice;
}

impl fmt::Display for StoreOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
