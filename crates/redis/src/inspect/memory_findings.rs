//! What `recadero doctor` says about the memory of Redis.

use recadero_core::memory_pressure::borrowing::BORROW_FACTOR;
use recadero_core::memory_pressure::report::{Footprint, NodeMemory, rank};
use recadero_core::memory_pressure::{bytes_to_free, critical_bytes, history_to_free, usage_permille};
use recadero_core::observe::finding::{Finding, Severity};

use super::finding;

/// From here on, history is about to be cut or has just been, in percent of the limit.
const HISTORY_NEAR_PERCENT: u64 = 68;

/// How full a server is, from the bytes used and the limit. `None` without a limit.
pub fn of_usage((used, max): (u64, u64), may_borrow: bool) -> Option<Finding> {
    if max == 0 {
        return None;
    }
    let percent = usage_permille(used, max) / 10;
    let is_filling = history_to_free((used, max)) > 0 || percent >= HISTORY_NEAR_PERCENT;
    let (severity, consequence) = if may_borrow && is_filling && critical_bytes((used, max)) == 0 {
        let text = ": about 80 % is normal while a backlog borrows memory; otherwise history is cut above 70 %, and \
                    backlogs can be evicted above 80 %, so raise maxmemory, or lower RECADERO_LOG_EVENTS";
        (Severity::Warning, text)
    } else if bytes_to_free((used, max)) > 0 {
        let text = ": history is cut, and the largest backlogs can be evicted; raise maxmemory, or lower \
                    RECADERO_BACKLOG_MAX_BYTES";
        (Severity::Problem, text)
    } else if is_filling {
        (Severity::Warning, ": above 70 %, history is cut; raise maxmemory, or lower RECADERO_LOG_EVENTS")
    } else {
        (Severity::Ok, "")
    };
    Some(finding(severity, format!("memory is {percent} % full{consequence}")))
}

/// Whether `RECADERO_BACKLOG_BORROW` has what it needs.
pub fn of_borrowing(has_memory_limit: bool) -> Finding {
    if has_memory_limit {
        return finding(
            Severity::Ok,
            format!("backlogs can borrow free memory, up to {BORROW_FACTOR} times their limits"),
        );
    }
    let text = "backlogs cannot borrow free memory without a known memory limit; set maxmemory or \
                RECADERO_REDIS_MAX_MEMORY, and allow the command INFO";
    finding(Severity::Warning, text.to_owned())
}

/// An operator who has raised a limit may not know that this turns borrowing off.
pub fn of_strict_limits() -> Finding {
    finding(
        Severity::Ok,
        "backlogs lose events at their limits even if memory is free; RECADERO_BACKLOG_BORROW=true lets them borrow it, \
         and is the default unless a limit is changed",
    )
}

/// What the memory is used for, and by whom. Nothing if no deliverer has reported any.
pub fn of_reports(nodes: &[NodeMemory]) -> Vec<Finding> {
    let footprint: Footprint = nodes.iter().map(NodeMemory::footprint).sum();
    let mut largest = Vec::new();
    for (workspace, bytes) in nodes.iter().flat_map(|node| &node.partitions).flat_map(|(_, report)| &report.largest) {
        rank(&mut largest, workspace, *bytes);
    }
    if largest.is_empty() {
        return Vec::new();
    }
    let kinds = footprint.kinds().map(|(kind, bytes)| format!("{kind} {}", size(bytes)));
    let largest: Vec<_> = largest.iter().map(|(workspace, bytes)| format!("{workspace} {}", size(*bytes))).collect();
    vec![
        finding(Severity::Ok, format!("memory by kind, as of the last maintenance: {}", kinds.join(", "))),
        finding(Severity::Ok, format!("the largest workspaces: {}", largest.join(", "))),
    ]
}

fn size(bytes: u64) -> String {
    match bytes {
        ..0x10_0000 => format!("{} KiB", bytes.div_ceil(1 << 10)),
        _ => format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20)),
    }
}
