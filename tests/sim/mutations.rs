//! Shows that the simulation finds bugs: each of the deliberate [`bugs`] must violate an invariant in a seed or
//! scenario that is known for it, or in one of two thousand other seeds.

use recadero_core::testing::{self, Bug};

use crate::check::{Invariant, Violation};
use crate::receivers::Behaviour;
use crate::regressions::empty_scenario;
use crate::scenario::{Action, Profile, Role, Scenario};
use crate::{bugs, run};

const SEEDS: u64 = 2_000;

/// Runs seeds with a bug until one violates an invariant. It starts with `first_seed`, which is known to do so, only to
/// save time: if scenarios change, the others are tried. They are of the same kind. With a small workspace, only the two
/// invariants for it count.
fn assert_found(bug: Bug, first_seed: u64) {
    bugs::assert_applied(bug);
    let profile = Profile::of_recorded_seed(first_seed);
    let has_neighbours = profile == Profile::Neighbours;
    let counts = |it: &Violation| !has_neighbours || matches!(it.invariant, Invariant::Isolation | Invariant::Blame);
    let violation = |scenario: &Scenario| run(scenario).1.into_iter().find(counts);
    let start = profile.seeds().start;
    let others = std::iter::once(first_seed).chain(start..start + SEEDS).map(Scenario::from_seed);
    let known = written_scenario(bug).unwrap_or_else(|| Scenario::without_stories(first_seed));
    let mut scenarios = std::iter::once(known).chain(others);
    let find = || scenarios.find_map(|scenario| violation(&scenario).map(|found| (scenario, found)));
    let found = testing::with_bug(bug, find);
    let Some((scenario, found)) = found else { panic!("{bug:?} violates no invariant in {SEEDS} seeds") };
    let seed = scenario.seed;
    assert_eq!(violation(&scenario), None, "seed {seed} also fails without {bug:?}");
    println!("{bug:?} is found by seed {seed}: {:?} {}", found.invariant, found.text);
}

/// The scenario for a bug that needs a sequence of actions which few seeds have.
fn written_scenario(bug: Bug) -> Option<Scenario> {
    let endpoint = 0;
    let behave = |behaviour| Action::SetBehaviour { endpoint, behaviour };
    let publish = |events| Action::Publish { workspace: 0, contacts: vec![Some(1); events] };
    let (disable, restore) =
        (Action::Disable { endpoint }, Action::Restore { endpoint, events_per_step: 9, steps_max: 9 });
    // The first event is dropped after 181 s, and the second is retried 30 s later.
    let after_a_drop =
        |actions: Vec<_>| [vec![(0, behave(Behaviour::Status(500))), (1_000, publish(3))], actions].concat();
    let mut actions = match bug {
        Bug::PauseContinues => {
            vec![(0, behave(Behaviour::Unavailable(100))), (1_000, publish(1)), (5_000, Action::Retry { endpoint })]
        }
        Bug::RestoresDuringAttempt => {
            after_a_drop(vec![(200_000, behave(Behaviour::Slow(4_500))), (213_000, disable), (213_100, restore)])
        }
        Bug::RestoresToNewestLanes => after_a_drop(vec![
            (190_000, Action::ChangeLanes { endpoint, lanes: 4 }),
            (191_000, disable),
            (192_000, restore),
        ]),
        Bug::HandoverKeepsDropped => {
            let hand_over = Action::HandOver { endpoint, choice: 0, events_per_step: 9, steps_max: 9 };
            after_a_drop(vec![(190_000, disable), (191_000, hand_over)])
        }
        Bug::WarnsOfFillingAgain => vec![(0, disable), (1_000, publish(2)), (120_000, publish(1))],
        Bug::LosesInSilence => vec![(0, disable), (1_000, publish(9))],
        Bug::HeldEventStays => after_a_drop(vec![(5_000, disable)]),
        // One deliverer pauses before its claim, and the other takes the lane. The pause ends just after an outage, in which
        // that lease has ended.
        Bug::TakeoverByOldClaim => vec![
            (0, behave(Behaviour::Slow(4_500))),
            (20_000, Action::Pause { slot: 1, steps: 1, for_ms: 24_000 }),
            (20_000, Action::Pause { slot: 2, steps: 0, for_ms: 1_000 }),
            (20_010, publish(1)),
            (24_000, Action::StoreOutage { for_ms: 20_000 }),
        ],
        Bug::ExcludedIdRemembered => return Some(crate::regressions::published_again_with_the_plan()),
        Bug::SwallowsInSilence | Bug::WarnsOfSwallowingAgain => return Some(crate::regressions::bot_filter()),
        Bug::WarnsOfDelayEarly | Bug::WarnsOfDelayAgain => return Some(crate::regressions::long_delay()),
        Bug::SlowsAtLowestPace => return Some(crate::regressions::enabled_too_early()),
        Bug::PacesAtFirst429 | Bug::FindsNoPace | Bug::AnyFailureHalvesPace => {
            return Some(crate::regressions::throttled_then_failing());
        }
        Bug::ChargesProvoked429 | Bug::ProvokedForEver => return Some(crate::regressions::working_then_refusing()),
        Bug::SpreadsEveryRetry => return Some(crate::regressions::one_failed_event()),
        Bug::DropsOneByOne | Bug::SlackTooLarge => return Some(crate::regressions::full_backlog()),
        Bug::PayloadOutlastsLog | Bug::PayloadExpiresEarly => return Some(crate::regressions::expiring_log()),
        Bug::EvictsInTotalOutage => return Some(crate::regressions::full_store_in_a_total_outage()),
        _ => return None,
    };
    actions.push((220_000, behave(Behaviour::Healthy)));
    let scenario = Scenario { actions, jitter: false, ..empty_scenario() };
    Some(match bug {
        Bug::WarnsOfFillingAgain => Scenario { backlog_events: 4, ..scenario },
        Bug::LosesInSilence => Scenario { backlog_bytes: 200, ..scenario },
        Bug::HeldEventStays => Scenario { backlog_age_s: 30, leave_disabled: true, ..scenario },
        Bug::TakeoverByOldClaim => Scenario { slots: vec![Role::Router, Role::Deliverer, Role::Deliverer], ..scenario },
        _ => scenario,
    })
}

macro_rules! bugs {
    ($($name:ident $bug:ident $first_seed:literal),+ $(,)?) => {
        pub const ALL_BUGS: &[Bug] = &[$(Bug::$bug),+];

        mod every_bug_is_found {
            use super::*;

            $(
                #[test]
                #[ignore = "needs the source with the bugs: run tests/sim/find-bugs"]
                fn $name() {
                    assert_found(Bug::$bug, $first_seed);
                }
            )+
        }

        /// Does not compile if a bug is missing from the list.
        #[allow(dead_code)]
        fn assert_complete(bug: Bug) {
            match bug {
                $(Bug::$bug => {})+
            }
        }
    };
}

bugs! {
    ack_before_append AckBeforeAppend 7,
    ack_before_sync AckBeforeSync 6,
    unconfirmed_append_succeeds UnconfirmedAppendSucceeds 2,
    duplicates_stored DuplicatesStored 1,
    part_stored_twice PartStoredTwice 107,
    stale_routing StaleRouting 1,
    stores_for_paused StoresForPaused 1,
    new_generation_ready_early NewGenerationReadyEarly 125,
    generation_ends_early GenerationEndsEarly 65,
    move_never_starts MoveNeverStarts 850_000_128,
    moves_oldest_first MovesOldestFirst 850_000_106,
    moved_lanes_ready MovedLanesReady 850_000_000,
    moved_lanes_resized MovedLanesResized 850_000_061,
    moves_followers MovesFollowers 850_000_004,
    second_lease SecondLease 28,
    commit_without_token CommitWithoutToken 80,
    commit_not_repeated CommitNotRepeated 219,
    starts_after_lease StartsAfterLease 53,
    takeover_after_outage TakeoverAfterOutage 391,
    takeover_by_old_claim TakeoverByOldClaim 0,
    lost_retry LostRetry 2,
    retry_delay_from_start RetryDelayFromStart 2,
    fifth_attempt FifthAttempt 4,
    any_success AnySuccess 4,
    window_off_by_one WindowOffByOne 2,
    late_failure_counts LateFailureCounts 17,
    failures_kept_after_disable FailuresKeptAfterDisable 17,
    claims_disabled ClaimsDisabled 0,
    unverified_enabled UnverifiedEnabled 0,
    claims_paused ClaimsPaused 1,
    lanes_held_after_upgrade LanesHeldAfterUpgrade 1,
    claims_deleted ClaimsDeleted 12,
    old_url OldUrl 4,
    retry_cycle_continues RetryCycleContinues 17,
    age_limit_drops_attempted AgeLimitDropsAttempted 58,
    drop_loses_entry DropLosesEntry 1,
    dropped_bytes_ignored DroppedBytesIgnored 254,
    notice_twice NoticeTwice 0,
    notice_recorded_before_sending NoticeRecordedBeforeSending 129,
    rejected_message_lost RejectedMessageLost 0,
    resent_unmarked ResentUnmarked 1,
    deleted_workspace_returns DeletedWorkspaceReturns 11,
    no_poll NoPoll 0,
    sends_unsubscribed SendsUnsubscribed 20,
    skips_as_failure SkipsAsFailure 20,
    reconnect_as_failure ReconnectAsFailure 0,
    postponed_as_failure PostponedAsFailure 1,
    overlaps_count OverlapsCount 373,
    several_probers SeveralProbers 4,
    lanes_held_after_probe LanesHeldAfterProbe 4,
    probe_not_passed_on ProbeNotPassedOn 44,
    retry_after_ignored RetryAfterIgnored 10,
    pause_continues PauseContinues 0,
    gone_ignored GoneIgnored 20,
    rate_ignored RateIgnored 2,
    abrupt_start AbruptStart 42,
    slows_at_lowest_pace SlowsAtLowestPace 0,
    paces_at_first_429 PacesAtFirst429 0,
    finds_no_pace FindsNoPace 0,
    charges_provoked_429 ChargesProvoked429 0,
    provoked_for_ever ProvokedForEver 0,
    spreads_every_retry SpreadsEveryRetry 0,
    any_failure_halves_pace AnyFailureHalvesPace 0,
    recovery_uses_attempt RecoveryUsesAttempt 36,
    recovers_manual RecoversManual 4,
    restores_overtaken RestoresOvertaken 33,
    restores_discarded RestoresDiscarded 8,
    restores_during_attempt RestoresDuringAttempt 0,
    restores_one_step RestoresOneStep 5,
    restores_beyond_limit RestoresBeyondLimit 75,
    restores_to_newest_lanes RestoresToNewestLanes 0,
    restores_behind_head RestoresBehindHead 5,
    hands_over_too_many HandsOverTooMany 101,
    handover_leaves_named HandoverLeavesNamed 38,
    hands_over_one_step HandsOverOneStep 67,
    handover_keeps_dropped HandoverKeepsDropped 0,
    restored_expire RestoredExpire 33,
    held_without_disabling HeldWithoutDisabling 18,
    hold_ignored HoldIgnored 18,
    held_never_recovers HeldNeverRecovers 31,
    warns_of_each_drop WarnsOfEachDrop 3,
    loses_in_silence LosesInSilence 3,
    warns_of_filling_again WarnsOfFillingAgain 3,
    warns_of_delay_early WarnsOfDelayEarly 0,
    warns_of_delay_again WarnsOfDelayAgain 0,
    swallows_in_silence SwallowsInSilence 0,
    warns_of_swallowing_again WarnsOfSwallowingAgain 0,
    conditions_ignored ConditionsIgnored 31,
    erasure_leaves_waiting ErasureLeavesWaiting 16,
    evicts_before_history EvictsBeforeHistory 23,
    history_kept HistoryKept 30,
    evicts_healthy EvictsHealthy 36,
    partial_batch_commit PartialBatchCommit 16_000,
    dropped_batch DroppedBatch 16_084,
    skipped_batch_member SkippedBatchMember 16_000,
    split_uses_attempt SplitUsesAttempt 16_000,
    never_alone NeverAlone 16_040,
    limit_drops_followers LimitDropsFollowers 16_014,
    refused_batch_charged RefusedBatchCharged 1_000_000_045,
    outage_charges_all_lanes OutageChargesAllLanes 1_000_000_003,
    one_failure_stops_lanes OneFailureStopsLanes 1_000_000_045,
    behind_stops_intake BehindStopsIntake 1_000_000_000,
    evicts_small_instead EvictsSmallInstead 1_000_000_000,
    evicts_before_borrowed EvictsBeforeBorrowed 800_000_000,
    loan_displaces_logs LoanDisplacesLogs 800_000_000,
    drops_one_by_one DropsOneByOne 0,
    slack_too_large SlackTooLarge 0,
    payload_outlasts_log PayloadOutlastsLog 0,
    payload_expires_early PayloadExpiresEarly 0,
    damage_stops_maintenance DamageStopsMaintenance 1_000_000_134,
    damage_stops_replays DamageStopsReplays 1_000_000_170,
    jump_expires_events JumpExpiresEvents 1_000_000_031,
    retry_outlasts_step RetryOutlastsStep 1_000_000_035,
    lease_not_renewed LeaseNotRenewed 500_000_001,
    busy_channel_counts BusyChannelCounts 550_000_000,
    deleted_channel_retried DeletedChannelRetried 550_000_001,
    channel_rate_ignored ChannelRateIgnored 550_000_000,
    conflict_unnoticed ConflictUnnoticed 9,
    excluded_id_remembered ExcludedIdRemembered 0,
    wildcard_conditions_ignored WildcardConditionsIgnored 31,
    trims_unstored TrimsUnstored 600_000_000,
    copy_not_recorded CopyNotRecorded 600_000_006,
    held_logged_as_dropped HeldLoggedAsDropped 18,
    unlinked_files UnlinkedFiles 600_000_000,
    archived_twice ArchivedTwice 600_000_000,
    archives_after_deletion ArchivesAfterDeletion 600_000_002,
    held_event_stays HeldEventStays 58,
    cuts_in_silence CutsInSilence 600_000_007,
    overtakes_spill OvertakesSpill 900_000_000,
    refills_twice RefillsTwice 900_000_120,
    shrink_keeps_cursor ShrinkKeepsCursor 900_000_012,
    spill_lost_in_silence SpillLostInSilence 900_000_003,
    failure_proves_loss FailureProvesLoss 900_000_000,
    refills_erased RefillsErased 900_000_003,
    pause_ignored PauseIgnored 950_000_417,
    recall_misses_copies RecallMissesCopies 950_000_000,
    recalled_batch_member RecalledBatchMember 950_000_000,
    recalls_all_workspaces RecallsAllWorkspaces 950_000_000,
    withdrawn_copy_lost WithdrawnCopyLost 960_000_000,
    withdrawn_copy_loses_place WithdrawnCopyLosesPlace 960_000_000,
    follower_skips_files FollowerSkipsFiles 600_000_000,
    no_stored_witnesses NoStoredWitnesses 700_000_002,
    postponed_for_ever PostponedForEver 700_000_000,
    evicts_in_total_outage EvictsInTotalOutage 700_000_000,
    failing_witnesses FailingWitnesses 700_000_085,
    cut_off_keeps_lanes CutOffKeepsLanes 700_000_002,
}
