//! The deliberate bugs, as patches to the source. `tests/sim/find-bugs` applies all of them to a copy, builds it once, and
//! runs the tests that need them. A patch takes effect only while `testing::with_bug` runs with its bug.
//!
//! Each patch replaces one expression, and `cargo test` checks that it still applies. Add a bug wherever a mistake
//! would be costly:
//!
//! 1. Name it in `Bug`, in `crates/core/src/testing.rs`.
//! 2. Add its patch here, and a line with any seed to `mutations.rs`.
//! 3. Run `tests/sim/find-bugs NAME`, and put the seed that it prints into that line.
//!
//! Rejected: unified diffs. They stop applying when a neighbouring line changes.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use recadero_core::testing::Bug;

use crate::mutations::ALL_BUGS;

/// Replaces one expression.
struct Patch {
    bug: Bug,
    file: &'static str,
    /// An expression that occurs once in the file. If it needs text around it to be unique, it stands between « and ».
    /// A space matches any white space.
    correct: &'static str,
    /// The contents of the block that is evaluated instead.
    wrong: &'static str,
}

const PATCHES: &[Patch] = &[
    Patch {
        bug: Bug::AckBeforeAppend,
        file: "crates/intake/src/router.rs",
        correct: "self.store_batch(session, &mut batch, buffer, stop).await?",
        wrong: "session.ack_soon(Stored { tags: batch.tags().collect(), reports: Vec::new() }).await?;
                session.ack().await?;
                self.store_batch(session, &mut batch, buffer, stop).await?",
    },
    Patch {
        bug: Bug::AckBeforeSync,
        file: "crates/intake/src/router.rs",
        correct: "session.hold_until_synced(Stored { tags, reports }, sync).await?",
        wrong: "session.ack_soon(Stored { tags, reports }).await?",
    },
    Patch {
        bug: Bug::UnconfirmedAppendSucceeds,
        file: "crates/intake/src/router.rs",
        correct: "batch.append(&*appender, &context).await",
        wrong: "match batch.append(&*appender, &context).await {
                    Err(StoreError::Unavailable(_)) => return Ok(None),
                    result => result,
                }",
    },
    Patch {
        bug: Bug::DuplicatesStored,
        file: "crates/memory/src/store/append.rs",
        correct: "workspace.seen_ids.content_of(&event.id)",
        wrong: "None::<[u8; 4]>",
    },
    Patch {
        bug: Bug::PartStoredTwice,
        file: "crates/memory/src/store/append.rs",
        correct: "stored_until != event.part.after.as_ref()",
        wrong: "false",
    },
    Patch {
        bug: Bug::StaleRouting,
        file: "crates/memory/src/store/append.rs",
        correct: "event.routing_version != workspace.routing_version",
        wrong: "event.routing_version != workspace.routing_version && event.routing_version == 0",
    },
    Patch {
        bug: Bug::StoresForPaused,
        file: "crates/core/src/routing/route.rs",
        correct: "match «self.is_entitled(plans)»",
        wrong: "true",
    },
    Patch {
        bug: Bug::NewGenerationReadyEarly,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "let is_oldest = «id.generation == self.generations.oldest()»",
        wrong: "true",
    },
    Patch {
        bug: Bug::GenerationEndsEarly,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "self.oldest_lanes().all(Lane::is_idle)",
        wrong: "self.oldest_lanes().all(|lane| lane.queue.is_empty())",
    },
    Patch {
        bug: Bug::MoveNeverStarts,
        file: "crates/delivery/src/moves.rs",
        correct: "self.running.len() >= WORKSPACES_MAX",
        wrong: "true",
    },
    Patch {
        bug: Bug::MovesOldestFirst,
        file: "crates/memory/src/store/state/moves.rs",
        correct: "self.sources().max_by_key(|lane| last_seq(lane))",
        wrong: "self.sources().min_by_key(|lane| last_seq(lane))",
    },
    Patch {
        bug: Bug::MovedLanesReady,
        file: "crates/memory/src/store/state/moves.rs",
        correct: "target.hold(now_ms)",
        wrong: "target.make_ready(now_ms)",
    },
    Patch {
        bug: Bug::MovedLanesResized,
        file: "crates/memory/src/store/state/lane_generations.rs",
        correct: "newest.is_used = «true»",
        wrong: "newest.is_used",
    },
    Patch {
        bug: Bug::MovesFollowers,
        file: "crates/memory/src/store/state/moves.rs",
        correct: "lane.queue.len() > lane.followers()",
        wrong: "!lane.queue.is_empty()",
    },
    Patch {
        bug: Bug::SecondLease,
        file: "crates/memory/src/store/lease.rs",
        correct: "!is_free && !is_repeated",
        wrong: "!is_free && !is_repeated && !lane.is_leased(now_ms)",
    },
    Patch {
        bug: Bug::CommitWithoutToken,
        file: "crates/memory/src/store/lease/commit.rs",
        correct: "lane.is_attempt(commit.token, attempt)",
        wrong: "lane.current.as_ref().is_some_and(|it| (it.seq, it.retry_cycle, it.attempt) == attempt)",
    },
    Patch {
        bug: Bug::CommitNotRepeated,
        file: "crates/delivery/src/commits.rs",
        correct: r#"tracing::debug!(%error, partition = partition.0, "commit failed; retrying")"#,
        wrong: "return vec![LOST; commits.len()]",
    },
    Patch {
        bug: Bug::StartsAfterLease,
        file: "crates/delivery/src/worker.rs",
        correct: "now.saturating_sub(requested_at) > BEGIN_WITHIN",
        wrong: "false",
    },
    Patch {
        bug: Bug::TakeoverAfterOutage,
        file: "crates/core/src/leases/takeover.rs",
        correct: "!self.is_silent(now) && available_for >= COMMIT_WITHIN",
        wrong: "true",
    },
    Patch {
        bug: Bug::TakeoverByOldClaim,
        file: "crates/core/src/leases/takeover.rs",
        correct: "self.polled_at_ms.get(&partition).copied().unwrap_or(0)",
        wrong: "u64::MAX",
    },
    Patch {
        bug: Bug::LostRetry,
        file: "crates/memory/src/store/state/lane.rs",
        correct: "(Some(at_ms), false)",
        wrong: "(None, false)",
    },
    Patch {
        bug: Bug::RetryDelayFromStart,
        file: "crates/delivery/src/worker.rs",
        correct: "ended_at: «clock.monotonic().saturating_sub(probe_time)»",
        wrong: "now",
    },
    Patch {
        bug: Bug::FifthAttempt,
        file: "crates/core/src/attempts/retry.rs",
        correct: "attempt.saturating_sub(1)",
        wrong: "attempt.saturating_sub(2)",
    },
    Patch {
        bug: Bug::AnySuccess,
        file: "crates/core/src/settings/success.rs",
        correct: "status == 200",
        wrong: "Self::Any2xx.accepts(status)",
    },
    Patch {
        bug: Bug::WindowOffByOne,
        file: "crates/core/src/attempts/quota.rs",
        correct: "count > limit",
        wrong: "count >= limit",
    },
    Patch {
        bug: Bug::LateFailureCounts,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "if «!is_same_epoch» => Class::LateFailure",
        wrong: "false",
    },
    Patch {
        bug: Bug::FailuresKeptAfterDisable,
        file: "crates/memory/src/store/state/health.rs",
        correct: "shared_quota.failures.remove_endpoint(&self.id)",
        wrong: "",
    },
    Patch {
        bug: Bug::FailuresKeptAfterDisable,
        file: "crates/memory/src/store/state/health.rs",
        correct: "self.error_quota.failures.remove_endpoint(&self.id)",
        wrong: "",
    },
    Patch {
        bug: Bug::ClaimsDisabled,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "!self.is_paused && «self.disabled.is_none()»",
        wrong: "true",
    },
    Patch {
        bug: Bug::UnverifiedEnabled,
        file: "crates/memory/src/store/admin.rs",
        correct: "«config.unverified».then_some(",
        wrong: "false",
    },
    Patch {
        bug: Bug::ClaimsPaused,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "!self.is_paused",
        wrong: "true",
    },
    Patch {
        bug: Bug::LanesHeldAfterUpgrade,
        file: "crates/memory/src/store/admin.rs",
        correct: "endpoint.is_paused && !is_paused",
        wrong: "false",
    },
    Patch {
        bug: Bug::ClaimsDeleted,
        file: "crates/memory/src/store/admin.rs",
        correct: "changed.endpoints.remove(endpoint)",
        wrong: "return Ok(changed.endpoints.get(endpoint).map(|_| 0))",
    },
    Patch {
        bug: Bug::OldUrl,
        file: "crates/core/src/webhook/prepared_endpoints.rs",
        correct: "endpoint.config == lease.config",
        wrong: "true",
    },
    Patch {
        bug: Bug::RetryCycleContinues,
        file: "crates/memory/src/store/state/lane.rs",
        correct: "attempt: «1», retry_ms: None, ..current",
        wrong: "current.attempt",
    },
    Patch {
        bug: Bug::AgeLimitDropsAttempted,
        file: "crates/memory/src/store/maintenance.rs",
        correct: "!is_retried && !lane.is_leased(now_ms)",
        wrong: "!is_retried",
    },
    Patch {
        bug: Bug::HeldEventStays,
        file: "crates/memory/src/store/maintenance.rs",
        correct: "let is_retried = «may_send»",
        wrong: "true",
    },
    Patch {
        bug: Bug::DropLosesEntry,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "reason != DropReason::BacklogBytes",
        wrong: "false",
    },
    Patch {
        bug: Bug::DroppedBytesIgnored,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "self.backlog_bytes + self.dropped_list.bytes",
        wrong: "self.backlog_bytes",
    },
    Patch {
        bug: Bug::NoticeTwice,
        file: "crates/memory/src/store/state/health.rs",
        correct: "self.notice(NoticeKind::Disabled, id, reason.as_str(), operation.now_ms)",
        wrong: r#"let notice = self.notice(NoticeKind::Disabled, id, reason.as_str(), operation.now_ms);
                  let mut again = notice.clone();
                  again.id += "-again";
                  operation.outbox(&self.workspace).record(&again, again.at_ms);
                  notice"#,
    },
    Patch {
        bug: Bug::NoticeRecordedBeforeSending,
        file: "crates/notify/src/lib.rs",
        correct: "let is_late = «self.stop.is_cancelled()»",
        wrong: "self.settle(partition, &leased, NoticeResult::Done).await; self.stop.is_cancelled()",
    },
    Patch {
        bug: Bug::RejectedMessageLost,
        file: "crates/intake/src/session.rs",
        correct: "self.context.rejecter.extend(rejected)",
        wrong: "self.unacked.settle(rejected.iter().map(|rejected| rejected.message.tag))",
    },
    Patch {
        bug: Bug::ResentUnmarked,
        file: "crates/memory/src/store/state/copies.rs",
        correct: "resend: «true»",
        wrong: "false",
    },
    Patch {
        bug: Bug::DeletedWorkspaceReturns,
        file: "crates/memory/src/store/admin.rs",
        correct: "workspace.endpoints.clear()",
        wrong: "workspace.endpoints.values_mut().for_each(|endpoint| endpoint.is_paused = true)",
    },
    Patch {
        bug: Bug::DeletedWorkspaceReturns,
        file: "crates/memory/src/store/admin.rs",
        correct: "workspace.creation_order.clear()",
        wrong: "",
    },
    Patch {
        bug: Bug::NoPoll,
        file: "crates/delivery/src/scheduler.rs",
        correct: "if «self.is_polling» {",
        wrong: "true",
    },
    Patch {
        bug: Bug::SendsUnsubscribed,
        file: "crates/core/src/settings/subscription.rs",
        correct: "!is_subscribed(subscriptions, event_type)",
        wrong: "false",
    },
    Patch {
        bug: Bug::SkipsAsFailure,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "self.endpoint.health.pace.return_token()",
        wrong: "self.exceeds_quota();",
    },
    Patch {
        bug: Bug::SkipsAsFailure,
        file: "crates/core/src/store/lease/commit.rs",
        correct: "Outcome::Skipped(_) => «previous»",
        wrong: "Pool::Suspect",
    },
    Patch {
        bug: Bug::ReconnectAsFailure,
        file: "crates/delivery/src/worker.rs",
        correct: "lease.config.outcome_of(&attempted, success)",
        wrong: "match attempted.transport.reconnected {
                    true => Outcome::Failed(recadero_core::attempts::attempt::FailureReason::Protocol),
                    false => lease.config.outcome_of(&attempted, success),
                }",
    },
    Patch {
        bug: Bug::PostponedAsFailure,
        file: "crates/delivery/src/worker.rs",
        correct: "context.endpoints.send(lease, batch.as_ref(), signed_at, begin_by).await?",
        wrong: "use recadero_core::attempts::attempt::{AttemptResult, FailureReason};
                let sent = context.endpoints.send(lease, batch.as_ref(), signed_at, begin_by).await;
                sent.unwrap_or_else(|Postponed(shortage)| {
                    let (reason, detail) = (FailureReason::Timeout, shortage.as_str().to_owned());
                    FinishedAttempt::new(AttemptResult::Failed { reason, detail }, Duration::ZERO)
                })",
    },
    Patch {
        bug: Bug::NoStoredWitnesses,
        file: "crates/delivery/src/egress/judge.rs",
        correct: "if «reads_store» {",
        wrong: "false",
    },
    Patch {
        bug: Bug::FailingWitnesses,
        file: "crates/core/src/attempts/egress/witnesses.rs",
        correct: "reached.len() == PASSES_NEEDED",
        wrong: "false",
    },
    Patch {
        bug: Bug::PostponedForEver,
        file: "crates/delivery/src/egress/postponed.rs",
        correct: "self.allowance >= 1.0",
        wrong: "false",
    },
    Patch {
        bug: Bug::EvictsInTotalOutage,
        file: "crates/core/src/attempts/egress/traffic.rs",
        correct: "last.at > served_from || is_spared(url)",
        wrong: "true",
    },
    Patch {
        bug: Bug::CutOffKeepsLanes,
        file: "crates/delivery/src/egress/watch.rs",
        correct: "members.stand_aside(«true», store)",
        wrong: "false",
    },
    Patch {
        bug: Bug::OverlapsCount,
        file: "crates/core/src/attempts/health.rs",
        correct: "failures_at_lease == self.counted_failures",
        wrong: "true",
    },
    Patch {
        bug: Bug::SeveralProbers,
        file: "crates/core/src/attempts/health.rs",
        correct: "*probe.lane.get_or_insert(lane) != lane",
        wrong: "probe.lane.get_or_insert(lane); false",
    },
    Patch {
        bug: Bug::LanesHeldAfterProbe,
        file: "crates/memory/src/store/state/health.rs",
        correct: "self.lanes_in_order_of_waiting().into_iter().enumerate()",
        wrong: "return",
    },
    Patch {
        bug: Bug::ProbeNotPassedOn,
        file: "crates/memory/src/store/state/health.rs",
        correct: "self.release_longest_waiting(operation, |_| true)",
        wrong: "None",
    },
    Patch {
        bug: Bug::RetryAfterIgnored,
        file: "crates/core/src/attempts/health.rs",
        correct: "probe.not_before_ms.max(not_before_ms)",
        wrong: "probe.not_before_ms",
    },
    Patch {
        bug: Bug::PauseContinues,
        file: "crates/memory/src/store/state/health.rs",
        correct: "!self.health.end_pause(now_ms)",
        wrong: "true",
    },
    Patch {
        bug: Bug::BusyChannelCounts,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "if «commit.is_channel_busy()»",
        wrong: "false",
    },
    Patch {
        bug: Bug::DeletedChannelRetried,
        file: "crates/core/src/attempts/health.rs",
        correct: "status == Some(404)",
        wrong: "false",
    },
    Patch {
        bug: Bug::ChannelRateIgnored,
        file: "crates/core/src/store/records/chat.rs",
        correct: "self.format.rate(&self.whole().url)",
        wrong: "None",
    },
    Patch {
        bug: Bug::GoneIgnored,
        file: "crates/core/src/attempts/health.rs",
        correct: "gone == GoneRule::Disable",
        wrong: "false",
    },
    Patch {
        bug: Bug::RateIgnored,
        file: "crates/core/src/settings/pace.rs",
        correct: "self.taken_until_us = taken_until_us + interval_us",
        wrong: "",
    },
    Patch {
        bug: Bug::SlowsAtLowestPace,
        file: "crates/core/src/settings/pace.rs",
        correct: "ramp.per_minute > Ramp::FIRST_PER_MINUTE",
        wrong: "ramp.per_minute = ramp.per_minute.max(120);
                true",
    },
    Patch {
        bug: Bug::PacesAtFirst429,
        file: "crates/core/src/settings/found_pace.rs",
        correct: "self.begins_pacing(now_ms)",
        wrong: "true",
    },
    Patch {
        bug: Bug::FindsNoPace,
        file: "crates/core/src/settings/found_pace.rs",
        correct: "self.is_within(THROTTLING_WINDOW_MS.max(self.pause_ms + AFTER_PAUSE_MS), now_ms)",
        wrong: "false",
    },
    Patch {
        bug: Bug::ChargesProvoked429,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "is_provoked(endpoint, lane, commit, operation)",
        wrong: "false",
    },
    Patch {
        bug: Bug::ProvokedForEver,
        file: "crates/core/src/settings/found_pace.rs",
        correct: "(self.provoked_ms..self.provoked_ms + provoked_for_ms).contains(&now_ms)",
        wrong: "true",
    },
    Patch {
        bug: Bug::SpreadsEveryRetry,
        file: "crates/core/src/store/lease/commit.rs",
        correct: "self.pause_after_429().is_some()",
        wrong: "true",
    },
    Patch {
        bug: Bug::AnyFailureHalvesPace,
        file: "crates/memory/src/store/lease/error_quota.rs",
        correct: "pace.record_failure(now_ms)",
        wrong: "let _ = recadero_core::settings::found_pace::Throttling { at_ms: now_ms, ..Default::default() }
            .record_429(pace, true, 0, now_ms);",
    },
    Patch {
        bug: Bug::AbruptStart,
        file: "crates/core/src/settings/pace.rs",
        correct: "self.ramp.map(Ramp::per_second)",
        wrong: "None",
    },
    Patch {
        bug: Bug::RecoveryUsesAttempt,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "self.head().was_attempted = true",
        wrong: "self.head().attempt += 1; self.head().was_attempted = true",
    },
    Patch {
        bug: Bug::RecoversManual,
        file: "crates/memory/src/store/state/health.rs",
        correct: "recovers && disabled.reason.allows_recovery()",
        wrong: "recovers",
    },
    Patch {
        bug: Bug::RestoresOvertaken,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "self.is_overtaken(seq, &event)",
        wrong: "false",
    },
    Patch {
        bug: Bug::RestoresDiscarded,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "reason.is_requested()",
        wrong: "false",
    },
    Patch {
        bug: Bug::RestoresDuringAttempt,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "lane.is_leased(now_ms)",
        wrong: "false",
    },
    Patch {
        bug: Bug::HandsOverTooMany,
        file: "crates/memory/src/store/state/hand_over.rs",
        correct: "*first <= last_seq",
        wrong: "true",
    },
    Patch {
        bug: Bug::HandoverLeavesNamed,
        file: "crates/memory/src/store/state/hand_over.rs",
        correct: "let HandoverRequest { last_seq, limit } = «request»",
        wrong: "HandoverRequest { last_seq: request.last_seq - 1, ..request }",
    },
    Patch {
        bug: Bug::HandsOverOneStep,
        file: "crates/memory/src/store/state/hand_over.rs",
        correct: "any(|seq| «seq <= last_seq»)",
        wrong: "false",
    },
    Patch {
        bug: Bug::HandoverKeepsDropped,
        file: "crates/memory/src/store/state/dropped_list.rs",
        correct: "self.by_seq.keys().next().copied()",
        wrong: "None",
    },
    Patch {
        bug: Bug::RestoresOneStep,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "examined.len() == request.limit",
        wrong: "false",
    },
    Patch {
        bug: Bug::RestoresBeyondLimit,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "self.backlog_events < limits.backlog_events",
        wrong: "true",
    },
    Patch {
        bug: Bug::RestoresToNewestLanes,
        file: "crates/memory/src/store/state/restore.rs",
        correct: "self.generations.of_event(seq)",
        wrong: "self.generations.newest()",
    },
    Patch {
        bug: Bug::RestoresBehindHead,
        file: "crates/memory/src/store/state/lane.rs",
        correct: "current.seq > seq",
        wrong: "false",
    },
    Patch {
        bug: Bug::RestoredExpire,
        file: "crates/memory/src/store/maintenance.rs",
        correct: "event.at_ms.max(restored_ms)",
        wrong: "event.at_ms",
    },
    Patch {
        bug: Bug::HeldWithoutDisabling,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "commit.next == AfterFailure::Hold",
        wrong: "false",
    },
    Patch {
        bug: Bug::HoldIgnored,
        file: "crates/delivery/src/worker.rs",
        correct: "lease.config.on_exhausted.unwrap_or(context.policy.on_exhausted)",
        wrong: "recadero_core::settings::policy::OnExhausted::Drop",
    },
    Patch {
        bug: Bug::HeldNeverRecovers,
        file: "crates/core/src/reporting/notice.rs",
        correct: "matches!(self, Self::Quota | Self::Exhausted)",
        wrong: "self == Self::Quota",
    },
    Patch {
        bug: Bug::WarnsOfEachDrop,
        file: "crates/memory/src/store/state/endpoint.rs",
        correct: "self.dropped_list.warnings.warns_of_drop(now_ms)",
        wrong: "true",
    },
    Patch {
        bug: Bug::WarnsOfFillingAgain,
        file: "crates/core/src/reporting/backlog_warnings.rs",
        correct: "self.is_filling && !was_filling",
        wrong: "self.is_filling",
    },
    Patch {
        bug: Bug::WarnsOfDelayEarly,
        file: "crates/core/src/reporting/delay_warnings.rs",
        correct: "self.behind_ms >= LONG_DELAY_MS",
        wrong: "self.behind_ms + 10 * DELAY_LOOK_MS >= LONG_DELAY_MS",
    },
    Patch {
        bug: Bug::WarnsOfDelayAgain,
        file: "crates/core/src/reporting/delay_warnings.rs",
        correct: "self.warned_ms + DROP_WARNING_INTERVAL_MS <= now_ms",
        wrong: "true",
    },
    Patch {
        bug: Bug::SwallowsInSilence,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "self.commit.is_swallowed()",
        wrong: "false",
    },
    Patch {
        bug: Bug::WarnsOfSwallowingAgain,
        file: "crates/core/src/reporting/swallowed.rs",
        correct: "previous.warned_ms + DROP_WARNING_INTERVAL_MS <= now_ms",
        wrong: "true",
    },
    Patch {
        bug: Bug::LosesInSilence,
        file: "crates/memory/src/store/state/loss.rs",
        correct: "loss.is_told || operation.is_eviction",
        wrong: "loss.is_told || operation.is_eviction || self.disabled.is_some()",
    },
    Patch {
        bug: Bug::ConditionsIgnored,
        file: "crates/core/src/routing/conditions.rs",
        correct: "pattern.matches(content)",
        wrong: "true",
    },
    Patch {
        bug: Bug::ErasureLeavesWaiting,
        file: "crates/memory/src/store/erasure.rs",
        correct: "erase_all(lane.current.iter_mut().map(|current| &mut current.event), contact)",
        wrong: "return (0, 0)",
    },
    Patch {
        bug: Bug::EvictsBeforeHistory,
        file: "crates/core/src/memory_pressure/relief.rs",
        correct: "Self { deliveries: history_to_free(node.usage), failures, events }",
        wrong: "let events = if excess > 0 && footprint.evictable > 0 { excess } else { 0 };
                let deliveries = if footprint.evictable > 0 { 0 } else { history_to_free(node.usage) };
                Self { deliveries, failures, events }",
    },
    Patch {
        bug: Bug::HistoryKept,
        file: "crates/delivery/src/memory/cutter.rs",
        correct: "Relief::of(&node).deliveries",
        wrong: "0",
    },
    Patch {
        bug: Bug::EvictsHealthy,
        file: "crates/memory/src/store/state/footprint.rs",
        correct: "self.disabled.is_some() || self.health.probe.is_some() || is_suspect",
        wrong: "true",
    },
    Patch {
        bug: Bug::PartialBatchCommit,
        file: "crates/memory/src/store/lease/followers.rs",
        correct: "for follower in «commit.finished_followers()»",
        wrong: "&commit.finished_followers()[..commit.finished_followers().len().min(2)]",
    },
    Patch {
        bug: Bug::DroppedBatch,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "self.drop_head()",
        wrong:
            "for (seq, event) in self.commit.followers.iter().filter_map(|it| self.lane.queue.remove_entry(&it.seq)) {
                    self.endpoint.drop_event(seq, event, DropReason::Retries, self.operation);
                }
                self.drop_head()",
    },
    Patch {
        bug: Bug::SkippedBatchMember,
        file: "crates/core/src/webhook/batch.rs",
        correct: "follower.skip_reason(&lease.config).is_none()",
        wrong: "follower.skip_reason(&lease.config).is_none() && fitting != 1",
    },
    Patch {
        bug: Bug::SplitUsesAttempt,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "head.retry_cycle += 1",
        wrong: "head.attempt += 1",
    },
    Patch {
        bug: Bug::NeverAlone,
        file: "crates/core/src/attempts/batch.rs",
        correct: "self.splits < SPLITS_MAX",
        wrong: "true",
    },
    Patch {
        bug: Bug::LimitDropsFollowers,
        file: "crates/memory/src/store/state/lane.rs",
        correct: "nth(«self.followers()»)",
        wrong: "0",
    },
    Patch {
        bug: Bug::RefusedBatchCharged,
        file: "crates/core/src/attempts/batch.rs",
        correct: "(FailureReason::Status, _) => «Self::BadContent»",
        wrong: "if status == Some(403) { Self::Unrelated } else { Self::BadContent }",
    },
    Patch {
        bug: Bug::OutageChargesAllLanes,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "is_excused(endpoint, commit, operation)",
        wrong: "false",
    },
    Patch {
        bug: Bug::OneFailureStopsLanes,
        file: "crates/memory/src/store/lease/classes.rs",
        correct: "commit.evidence() == Evidence::Conclusive",
        wrong: "commit.evidence() != Evidence::None",
    },
    Patch {
        bug: Bug::BehindStopsIntake,
        file: "crates/core/src/memory_pressure/relief.rs",
        correct: "rule == BehindRule::Evicted",
        wrong: "false",
    },
    Patch {
        bug: Bug::EvictsSmallInstead,
        file: "crates/core/src/memory_pressure/relief.rs",
        correct: "rule != BehindRule::Kept",
        wrong: "false",
    },
    Patch {
        bug: Bug::EvictsBeforeBorrowed,
        file: "crates/delivery/src/memory/lender.rs",
        correct: "self.components.store.borrowers(&partitions).await?",
        wrong: "Vec::<Borrower>::new()",
    },
    Patch {
        bug: Bug::LoanDisplacesLogs,
        file: "crates/delivery/src/memory/cutter.rs",
        correct: "self.lender.lent(&node).await",
        wrong: "Result::<u64>::Ok(0)",
    },
    Patch {
        bug: Bug::DropsOneByOne,
        file: "crates/memory/src/store/append.rs",
        correct: "endpoint.exceeds_slack(operation.policy)",
        wrong: "true",
    },
    Patch {
        bug: Bug::SlackTooLarge,
        file: "crates/core/src/memory_pressure/borrowing.rs",
        correct: "limits.backlog_events / SLACK_PARTS",
        wrong: "2 * limits.backlog_events / SLACK_PARTS",
    },
    Patch {
        bug: Bug::PayloadOutlastsLog,
        file: "crates/memory/src/store/maintenance.rs",
        correct: "&& «event.at_ms.saturating_add(log_age_ms) <= now_ms»",
        wrong: "false",
    },
    Patch {
        bug: Bug::PayloadExpiresEarly,
        file: "crates/memory/src/store/maintenance.rs",
        correct: "endpoint.attempts_log.has_recent_row(*seq)",
        wrong: "false",
    },
    Patch {
        bug: Bug::DamageStopsMaintenance,
        file: "crates/delivery/src/maintenance.rs",
        correct: "failures.push((partition, error))",
        wrong: "failures.push((partition, error));
                waiting.clear();
                self.walk_of(work).next = partition;",
    },
    Patch {
        bug: Bug::DamageStopsReplays,
        file: "crates/delivery/src/replays.rs",
        correct: "in «found.unwrap_or_default()»",
        wrong: "found.unwrap_or_default().into_iter().take(1).collect::<Vec<_>>()",
    },
    Patch {
        bug: Bug::JumpExpiresEvents,
        file: "crates/memory/src/store/state/clock_steps.rs",
        correct: "step_ms.is_some_and(i64::is_positive)",
        wrong: "false",
    },
    Patch {
        bug: Bug::RetryOutlastsStep,
        file: "crates/memory/src/store/state/clock_steps.rs",
        correct: "!lane.has_token && due_ms > limit_ms",
        wrong: "false",
    },
    Patch {
        bug: Bug::LeaseNotRenewed,
        file: "crates/delivery/src/worker.rs",
        correct: "timeout != context.policy.timeout",
        wrong: "false",
    },
    Patch {
        bug: Bug::ConflictUnnoticed,
        file: "crates/memory/src/store/append.rs",
        correct: "known == content",
        wrong: "true",
    },
    Patch {
        bug: Bug::ExcludedIdRemembered,
        file: "crates/memory/src/store/append.rs",
        correct: "is_unmatched && event.is_excluded_by_plan",
        wrong: "false",
    },
    Patch {
        bug: Bug::WildcardConditionsIgnored,
        file: "crates/core/src/routing/conditions.rs",
        correct: "includes(name.as_str(), event_type.as_str())",
        wrong: "name.as_str() == event_type.as_str()",
    },
    Patch {
        bug: Bug::TrimsUnstored,
        file: "crates/archive/src/writer.rs",
        correct: "writer.finish().await?",
        wrong: "drop(writer.finish().await)",
    },
    Patch {
        bug: Bug::CopyNotRecorded,
        file: "crates/memory/src/store/state/copies.rs",
        correct: "earlier_seq > 0",
        wrong: "false",
    },
    Patch {
        bug: Bug::HeldLoggedAsDropped,
        file: "crates/memory/src/store/lease/commit.rs",
        correct: "Some(Consequence::Held)",
        wrong: "Some(Consequence::Dropped)",
    },
    Patch {
        bug: Bug::ArchivedTwice,
        file: "crates/archive/src/table/scan.rs",
        correct: "key == entry.key",
        wrong: "false",
    },
    Patch {
        bug: Bug::UnlinkedFiles,
        file: "crates/archive/src/writer.rs",
        correct: "first.min(previous + 1)",
        wrong: "first",
    },
    Patch {
        bug: Bug::ArchivesAfterDeletion,
        file: "crates/memory/src/store/append.rs",
        correct: "!workspace.is_deleted",
        wrong: "true",
    },
    Patch {
        bug: Bug::CutsInSilence,
        file: "crates/memory/src/store/journal.rs",
        correct: "«lost.iter().min()».zip(",
        wrong: "None",
    },
    Patch {
        bug: Bug::OvertakesSpill,
        file: "crates/memory/src/store/state/spill.rs",
        correct: "let Some(spilled) = «&mut self.spilled» else { return false }",
        wrong: "return false",
    },
    Patch {
        bug: Bug::RefillsTwice,
        file: "crates/memory/src/store/state/spill.rs",
        correct: "self.spilled.as_mut().filter(|spilled| spilled.cursor == refill.after)?",
        wrong: "let spilled = self.spilled.as_mut()?;
                spilled.cursor = refill.after;
                spilled",
    },
    Patch {
        bug: Bug::ShrinkKeepsCursor,
        file: "crates/memory/src/store/state/spill.rs",
        correct: "cursor: «spilled.cursor - 1»,",
        wrong: "spilled.cursor",
    },
    Patch {
        bug: Bug::SpillLostInSilence,
        file: "crates/archive/src/refills/absences.rs",
        correct: "without_payload == 0 && view.privacy.erased_ms >= period.start && view.gaps(&period).await?.is_empty()",
        wrong: "true",
    },
    Patch {
        bug: Bug::FailureProvesLoss,
        file: "crates/archive/src/refills/read.rs",
        correct: "from_files?",
        wrong: "match (from_files, self.view_of_tail(workspace).await?) {
                (Err(_), Some(view)) => return absences::refill(&view, wanted, 0).await,
                (result, _) => result?,
            }",
    },
    Patch {
        bug: Bug::RefillsErased,
        file: "crates/archive/src/view.rs",
        correct: "Privacy::default().with(waiting)",
        wrong: "Privacy::default()",
    },
    Patch {
        bug: Bug::PauseIgnored,
        file: "crates/delivery/src/worker.rs",
        correct: "|| «interventions.is_paused()»",
        wrong: "false",
    },
    Patch {
        bug: Bug::RecallMissesCopies,
        file: "crates/core/src/store/membership/interventions.rs",
        correct: "event.first_at_ms.unwrap_or(event.at_ms)",
        wrong: "event.at_ms",
    },
    Patch {
        bug: Bug::RecalledBatchMember,
        file: "crates/delivery/src/batches.rs",
        correct: "interventions.is_recalled(&lease.lane.workspace, &it.event)",
        wrong: "false",
    },
    Patch {
        bug: Bug::RecallsAllWorkspaces,
        file: "crates/core/src/store/membership/interventions.rs",
        correct: "self.workspace.as_ref().is_none_or(|own| own == workspace)",
        wrong: "true",
    },
    Patch {
        bug: Bug::WithdrawnCopyLost,
        file: "crates/memory/src/store/state/copies.rs",
        correct: "if let Some(former) = «event.former_drop» {",
        wrong: "event.former_drop.filter(|_| false)",
    },
    Patch {
        bug: Bug::WithdrawnCopyLosesPlace,
        file: "crates/memory/src/store/state/copies.rs",
        correct: "self.add_to_dropped_list(«former.seq»,",
        wrong: "copy.seq",
    },
    Patch {
        bug: Bug::FollowerSkipsFiles,
        file: "crates/archive/src/event_log.rs",
        correct: "position >= status.filed_position()",
        wrong: "true",
    },
];

impl Patch {
    /// Returns the text of the file with this patch.
    fn apply(&self, text: &str) -> String {
        let Self { bug, file, correct, wrong } = self;
        let (before, rest) = correct.split_once('«').unwrap_or(("", correct));
        let (expression, after) = rest.split_once('»').unwrap_or((rest, ""));
        let places: Vec<_> = (text.char_indices())
            .filter_map(|(at, _)| {
                let start = end_of(before, text, at)?;
                let end = end_of(expression, text, start)?;
                end_of(after, text, end).map(|_| (start, end))
            })
            .collect();
        let [(start, end)] = places[..] else {
            panic!("{file} has `{correct}` {} times, not once: update {bug:?} in tests/sim/bugs.rs", places.len())
        };
        let (head, expression, tail) = (&text[..start], &text[start..end], &text[end..]);
        format!("{head}(if {} {{ {wrong} }} else {{ {expression} }}){tail}", self.condition())
    }

    fn condition(&self) -> String {
        let core = if self.file.starts_with("crates/core/") { "crate" } else { "recadero_core" };
        format!("{core}::testing::is_active({core}::testing::Bug::{:?})", self.bug)
    }
}

/// Where `pattern` ends, if `text` has it at `start`.
fn end_of(pattern: &str, text: &str, start: usize) -> Option<usize> {
    let mut words = pattern.split(' ');
    let mut rest = text[start..].strip_prefix(words.next()?)?;
    for word in words {
        rest = rest.strip_prefix(char::is_whitespace)?.trim_start().strip_prefix(word)?;
    }
    Some(text.len() - rest.len())
}

/// A file of the source from which this program was built.
fn source(file: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(file);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()))
}

/// The text of each file that has patches, with all of them.
fn patched_files() -> BTreeMap<&'static str, String> {
    let mut files = BTreeMap::new();
    for patch in PATCHES {
        let text = files.entry(patch.file).or_insert_with(|| source(patch.file));
        *text = patch.apply(text);
    }
    files
}

/// Panics unless this program was built with the patches of a bug. Without them, `with_bug` has no effect.
pub fn assert_applied(bug: Bug) {
    let mut patches = PATCHES.iter().filter(|patch| patch.bug == bug);
    let is_applied = patches.all(|patch| source(patch.file).contains(&patch.condition()));
    assert!(is_applied, "this source does not contain {bug:?}: run tests/sim/find-bugs");
}

#[test]
fn every_bug_has_a_patch() {
    for bug in ALL_BUGS {
        assert!(PATCHES.iter().any(|patch| patch.bug == *bug), "add a patch for {bug:?} to tests/sim/bugs.rs");
    }
}

#[test]
fn every_patch_applies_in_exactly_one_place() {
    assert!(!patched_files().is_empty());
}

#[test]
#[ignore = "a step of tests/sim/find-bugs: writes the patched files into RECADERO_SIM_COPY"]
fn patch_a_copy() {
    let copy = crate::setting("RECADERO_SIM_COPY");
    for (file, text) in patched_files() {
        fs::write(Path::new(&copy).join(file), text).unwrap();
    }
}
