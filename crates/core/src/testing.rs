//! The names of the deliberate bugs, and their switch. The simulation must find each of them, which shows that it tests
//! what it claims.
//!
//! The bugs themselves are patches in `tests/sim/bugs.rs`. Only a copy of the source with these patches calls
//! [`is_active`]. A bug is active on one thread while `with_bug` runs, so one build serves all bugs.
//!
//! Rejected: a mutation testing tool, which would need a build for each bug.

/// The deliberate bugs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// Events are acknowledged before they are stored.
    AckBeforeAppend,
    /// Events are acknowledged before they are on disk.
    AckBeforeSync,
    /// An append without a reply counts as successful.
    UnconfirmedAppendSucceeds,
    /// Events with a known id are stored again.
    DuplicatesStored,
    /// A part of an event is stored again when its append is repeated.
    PartStoredTwice,
    /// Events are appended with an outdated routing configuration.
    StaleRouting,
    /// Events are stored for a paused workspace.
    StoresForPaused,
    /// The lanes of a new lane generation are ready before those of the previous one are empty.
    NewGenerationReadyEarly,
    /// A lane generation ends while its last event is being attempted.
    GenerationEndsEarly,
    /// Events wait in the lanes that they were appended to, whatever the endpoint has now.
    MoveNeverStarts,
    /// A move takes events from the oldest lane generation while one in between has later ones.
    MovesOldestFirst,
    /// Lanes that get moved events send at once.
    MovedLanesReady,
    /// A lane generation that has only moved events is given another number of lanes.
    MovedLanesResized,
    /// A move takes the followers of a batch out of their lane.
    MovesFollowers,
    /// A leased lane can be leased again.
    SecondLease,
    /// The store accepts an outcome with any fencing token.
    CommitWithoutToken,
    /// A commit without a reply is not repeated.
    CommitNotRepeated,
    /// An attempt starts even if its lease may have ended.
    StartsAfterLease,
    /// Lanes whose lease has ended are taken over immediately after an outage.
    TakeoverAfterOutage,
    /// A claim takes over a lease that ended after the claim was made.
    TakeoverByOldClaim,
    /// A lane that waits for a retry never becomes due.
    LostRetry,
    /// The wait before a retry is measured from the start of the attempt.
    RetryDelayFromStart,
    /// There is one attempt too many.
    FifthAttempt,
    /// Any 2xx status counts as delivered.
    AnySuccess,
    /// An endpoint is disabled when the quota is reached, not exceeded.
    WindowOffByOne,
    /// A failure counts although its endpoint has been disabled since the attempt started.
    LateFailureCounts,
    /// The failures of an endpoint stay in the window when it is disabled.
    FailuresKeptAfterDisable,
    /// The lanes of disabled endpoints can be leased.
    ClaimsDisabled,
    /// An endpoint whose URL has not been verified is created enabled.
    UnverifiedEnabled,
    /// The lanes of paused workspaces can be leased.
    ClaimsPaused,
    /// Lanes stay held when the workspace's plan includes webhooks again.
    LanesHeldAfterUpgrade,
    /// The lanes of deleted endpoints can be leased.
    ClaimsDeleted,
    /// The previous URL of an endpoint is used after a change.
    OldUrl,
    /// An interrupted retry cycle continues instead of starting again.
    RetryCycleContinues,
    /// The age limit drops an event that is being attempted.
    AgeLimitDropsAttempted,
    /// Dropped events are missing in the dropped list.
    DropLosesEntry,
    /// The limit on the size of an endpoint's events ignores those in the dropped list.
    DroppedBytesIgnored,
    /// Two notices are sent when an endpoint is disabled.
    NoticeTwice,
    /// A notice is recorded as sent before it is sent.
    NoticeRecordedBeforeSending,
    /// Invalid messages are acknowledged but not published to `recadero.rejected`.
    RejectedMessageLost,
    /// Delivered events that are resent are not marked as resent.
    ResentUnmarked,
    /// The endpoints of a deleted workspace return when its plan is set again.
    DeletedWorkspaceReturns,
    /// Deliverers do not poll for lanes whose notification was lost.
    NoPoll,
    /// Waiting events are sent although the endpoint is no longer subscribed to them.
    SendsUnsubscribed,
    /// Skipped events count in the error quota and make their lane suspect.
    SkipsAsFailure,
    /// A delivered attempt counts as failed because its request was sent again on a new connection.
    ReconnectAsFailure,
    /// An attempt that was postponed because a resource has run out counts as failed.
    PostponedAsFailure,
    /// A process that has just started has no witnesses, so it counts an egress outage against the receivers.
    NoStoredWitnesses,
    /// Receivers that have died together are each other's witnesses.
    FailingWitnesses,
    /// Postponed lanes are never attempted again.
    PostponedForEver,
    /// Postponed endpoints lose events to a full store although no workspace is served.
    EvictsInTotalOutage,
    /// A deliverer that alone is cut off keeps its lanes.
    CutOffKeepsLanes,
    /// Failures of attempts that overlapped count separately.
    OverlapsCount,
    /// All lanes of a failing endpoint make attempts.
    SeveralProbers,
    /// Lanes stay held when the prober has succeeded.
    LanesHeldAfterProbe,
    /// When the prober's event is dropped, no other lane probes the endpoint.
    ProbeNotPassedOn,
    /// `Retry-After` does not delay the next attempt.
    RetryAfterIgnored,
    /// The pause that a receiver has asked for continues after its owner has changed the URL or retried an event.
    PauseContinues,
    /// The status 410 does not disable the endpoint.
    GoneIgnored,
    /// Events are sent faster than the configured rate.
    RateIgnored,
    /// An endpoint gets all lanes at once after it was enabled.
    AbruptStart,
    /// A failed recovery uses up an attempt of its event.
    RecoveryUsesAttempt,
    /// An endpoint that was disabled manually recovers automatically.
    RecoversManual,
    /// A dropped event is restored although a later one of its lane was delivered.
    RestoresOvertaken,
    /// An event that its owner has skipped is restored.
    RestoresDiscarded,
    /// Events are restored in front of one whose attempt is in progress.
    RestoresDuringAttempt,
    /// A restoration ends after its first step.
    RestoresOneStep,
    /// Events are restored into a full backlog.
    RestoresBeyondLimit,
    /// A restored event goes to the newest lane generation, behind the events that wait in older ones.
    RestoresToNewestLanes,
    /// A restored event stays behind a newer one that has been attempted.
    RestoresBehindHead,
    /// Restored events keep their age.
    RestoredExpire,
    /// A handover also removes events behind the named one.
    HandsOverTooMany,
    /// A handover leaves the named event.
    HandoverLeavesNamed,
    /// A handover enables the endpoint after its first step.
    HandsOverOneStep,
    /// Dropped events that the other sender has delivered can still be resent.
    HandoverKeepsDropped,
    /// An endpoint stays enabled although it holds an event.
    HeldWithoutDisabling,
    /// An event is dropped although its endpoint holds such events.
    HoldIgnored,
    /// An endpoint that holds an event does not recover automatically.
    HeldNeverRecovers,
    /// Every drop causes a warning.
    WarnsOfEachDrop,
    /// The owner of a disabled endpoint is not told that it loses events.
    LosesInSilence,
    /// The owner is warned of a half-full backlog at every visit of maintenance.
    WarnsOfFillingAgain,
    /// The owner is warned of a delay before an hour of sending has passed.
    WarnsOfDelayEarly,
    /// The owner is warned of a delay more often than once a day.
    WarnsOfDelayAgain,
    /// The owner is not told that a bot filter swallows events.
    SwallowsInSilence,
    /// The owner is told so for every event.
    WarnsOfSwallowingAgain,
    /// Events are sent although they do not fulfil the endpoint's condition.
    ConditionsIgnored,
    /// Waiting events are sent although the data of their contact was erased.
    ErasureLeavesWaiting,
    /// Events are evicted although cutting history would free enough memory.
    EvictsBeforeHistory,
    /// History is never cut.
    HistoryKept,
    /// The events of healthy endpoints are evicted too.
    EvictsHealthy,
    /// The commit of a delivered batch leaves some of its events in the lane.
    PartialBatchCommit,
    /// The followers of a batch leave the lane with a head that is dropped.
    DroppedBatch,
    /// An event counts as delivered although it is missing from the body of its batch.
    SkippedBatchMember,
    /// A batch that is split uses an attempt of its first event.
    SplitUsesAttempt,
    /// The first event does not go alone after two splits.
    NeverAlone,
    /// A backlog limit drops events of a batch that is in flight.
    LimitDropsFollowers,
    /// A batch that gets status 403 is not split, and its first event uses an attempt.
    RefusedBatchCharged,
    /// During an outage, every lane uses attempts.
    OutageChargesAllLanes,
    /// One event that fails with a timeout or a 5xx stops all lanes of its endpoint.
    OneFailureStopsLanes,
    /// An endpoint that is behind keeps its events, and the intake stops for all.
    BehindStopsIntake,
    /// Small workspaces lose events in the place of one that is behind.
    EvictsSmallInstead,
    /// Maintenance does not get past a damaged partition.
    DamageStopsMaintenance,
    /// A damaged replay stops those behind it.
    DamageStopsReplays,
    /// Events expire when the store's clock jumps ahead.
    JumpExpiresEvents,
    /// A retry keeps its time when the store's clock steps back.
    RetryOutlastsStep,
    /// An attempt with an endpoint's own timeout has a lease of the usual duration.
    LeaseNotRenewed,
    /// An event whose id is known with other content is taken for a duplicate.
    ConflictUnnoticed,
    /// An event that the plan has kept from all lanes is taken for a repeat when it is published again.
    ExcludedIdRemembered,
    /// Conditions for `*` and for wildcards apply to no event.
    WildcardConditionsIgnored,
    /// A journal is trimmed although its file may not have been stored.
    TrimsUnstored,
    /// A record that two files have is read twice.
    ArchivedTwice,
    /// Records are given up without a gap.
    CutsInSilence,
    /// A new event goes to the lanes of an endpoint that spills.
    OvertakesSpill,
    /// A refill is accepted although the cursor has moved.
    RefillsTwice,
    /// A shrink removes an event, and leaves the cursor.
    ShrinkKeepsCursor,
    /// Spilled events that a gap has taken count as erased.
    SpillLostInSilence,
    /// A storage that fails proves that spilled events are lost.
    FailureProvesLoss,
    /// The feed ignores the erasures that wait in the store.
    RefillsErased,
    /// The archive gets the events of a deleted workspace.
    ArchivesAfterDeletion,
    /// The head of a disabled endpoint never expires once it was tried.
    HeldEventStays,
    /// A follower of the event log reads only the journal, although records have moved into a file.
    FollowerSkipsFiles,
    /// A file of the archive does not say where its predecessor ends, so nobody notices the loss of that one.
    UnlinkedFiles,
    /// The journal does not record that an event was resent.
    CopyNotRecorded,
    /// The log says that a held event was dropped.
    HeldLoggedAsDropped,
    /// Events within the limits are evicted while another workspace has borrowed memory.
    EvictsBeforeBorrowed,
    /// Logs lose their recent rows although borrowed events could go instead.
    LoanDisplacesLogs,
    /// A full backlog drops an event for each new one.
    DropsOneByOne,
    /// A backlog exceeds its limit by more than 1 %.
    SlackTooLarge,
    /// Kept payloads never expire.
    PayloadOutlastsLog,
    /// The payload of an event that has waited expires before its row in the log.
    PayloadExpiresEarly,
    /// A failure at the lowest pace keeps a gentle start from speeding up.
    SlowsAtLowestPace,
    /// The first 429 begins a found pace.
    PacesAtFirst429,
    /// Repeated 429s begin no found pace.
    FindsNoPace,
    /// A 429 that our pace has provoked uses an attempt.
    ChargesProvoked429,
    /// The 429s of a provoked refusal never use attempts.
    ProvokedForEver,
    /// Retries after other failures than a 429 are spread too.
    SpreadsEveryRetry,
    /// Any failure halves a found pace.
    AnyFailureHalvesPace,
    /// The 429 of a chat service counts in the error quota.
    BusyChannelCounts,
    /// The 404 of a chat service is an ordinary failure.
    DeletedChannelRetried,
    /// A chat service's rate does not apply.
    ChannelRateIgnored,
    /// A worker that has a lane continues with it during a pause of deliveries.
    PauseIgnored,
    /// A recall selects a resent copy by the time of the resend.
    RecallMissesCopies,
    /// A recalled event is sent as a member of a batch.
    RecalledBatchMember,
    /// A recall for one workspace applies to all.
    RecallsAllWorkspaces,
    /// The withdrawn copy of a dropped event does not return to the dropped list.
    WithdrawnCopyLost,
    /// It returns there under its own number, behind newer events.
    WithdrawnCopyLosesPlace,
}

#[cfg(feature = "testing")]
mod active {
    use std::cell::Cell;

    use super::Bug;

    thread_local! {
        static ACTIVE: Cell<Option<Bug>> = const { Cell::new(None) };
    }

    /// Whether a bug is active on this thread.
    pub fn is_active(bug: Bug) -> bool {
        ACTIVE.get() == Some(bug)
    }

    /// Runs a function with an active bug. Other threads are not affected.
    pub fn with_bug<T>(bug: Bug, run: impl FnOnce() -> T) -> T {
        ACTIVE.set(Some(bug));
        let result = run();
        ACTIVE.set(None);
        result
    }
}

#[cfg(feature = "testing")]
pub use active::{is_active, with_bug};

/// Without the feature `testing`, no bug is active.
#[cfg(not(feature = "testing"))]
pub const fn is_active(_: Bug) -> bool {
    false
}
