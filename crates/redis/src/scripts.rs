//! The Lua scripts. Each is atomic, and is named after its operation or a step of it. A commit has three variants.
//!
//! A script is a file in `lua`, with directives:
//!
//! - `--@include <name> …` inserts the files `lua/include/<name>.lua`, each only once.
//! - `--@records <name> …` inserts the functions for records of [`schema`].
//! - `--@constants <NAME> …` replaces these names by their values from [`schema::constants`]. Unlike locals, they cost
//!   nothing in a call.
//! - `--@keys <kind> <name> …` says which keys of each partition, workspace, endpoint or lane the script gets.
//! - `--@flags <flag>` passes a flag to Redis. `allow-oom` is for scripts that free memory, and for small writes that
//!   they depend on. Others that write are refused when Redis is full, before they have written anything.
//!
//! The header of a script lists its own arguments. Arguments before them belong to the files that it includes:
//! `ARGV[1]` to `time.lua`, `ARGV[2]` to `policy.lua` and `ARGV[3]` to `frame.lua`.
//!
//! Redis identifies a script by the hash of its text, so two releases can use one Redis at the same time. An error of
//! Redis names that hash and a line of the final text, which `recadero scripts` prints.
//!
//! Rejected: transactions, and a function library (`docs/design.md#one-script-per-operation`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use crate::record::Record;
use crate::schema;
use crate::schema::{ENDPOINT_KEYS, EndpointRecord, LANE_KEYS, LaneRecord, PARTITION_KEYS, WORKSPACE_KEYS};

/// A script.
#[derive(Debug)]
pub struct Script {
    /// The text with everything that it includes.
    pub text: String,
    /// The hash that `EVALSHA` takes.
    pub hash: String,
    pub(super) keys: KeyNames,
}

/// The names of the keys that a script gets of each thing.
#[derive(Default, Debug)]
pub(super) struct KeyNames {
    pub partition: Vec<&'static str>,
    pub workspace: Vec<&'static str>,
    pub endpoint: Vec<&'static str>,
    pub lane: Vec<&'static str>,
}

macro_rules! scripts {
    ($($name:ident = $folder:literal / $file:literal,)+) => {
        $(pub(super) static $name: LazyLock<Script> =
            LazyLock::new(|| Script::new(include_str!(concat!($folder, "/", $file, ".lua"))));)+

        static ALL: &[(&str, &LazyLock<Script>)] = &[$(($file, &$name)),+];
    };
}

/// All scripts as Redis gets them, each with the name of its file.
pub fn scripts() -> impl Iterator<Item = (&'static str, &'static Script)> {
    ALL.iter().map(|(name, script)| (*name, LazyLock::force(script)))
}

scripts! {
    ADOPT = "identity" / "adopt",
    APPEND = "append" / "append",
    APPLY_WORKSPACE = "maintenance" / "apply_workspace",
    ATTEMPTS = "queries" / "attempts",
    AUDIT_LOG = "audit" / "audit_log",
    BEGIN_MAINTENANCE = "maintenance" / "begin_maintenance",
    CLAIM = "lease" / "claim",
    COMMIT = "lease" / "commit",
    COMMIT_DELIVERIES = "lease" / "commit_deliveries",
    COMMIT_FAILURES = "lease" / "commit_failures",
    CONDITION_HOURS = "append" / "condition_hours",
    COUNT_CONDITIONS = "append" / "count_conditions",
    COUNT_UNKNOWN_IDS = "append" / "count_unknown_ids",
    CUT_HISTORY = "maintenance" / "cut_history",
    CUT_JOURNAL = "journal" / "cut_journal",
    CUT_JOURNAL_OF = "journal" / "cut_journal_of",
    DELETE = "admin" / "delete",
    DISABLE = "admin" / "disable",
    DROPPED = "queries" / "dropped",
    DROPPED_SPAN = "queries" / "dropped_span",
    DUE = "lease" / "due",
    DUE_VISITS = "maintenance" / "due_visits",
    ENABLE = "admin" / "enable",
    ENDPOINT = "queries" / "endpoint",
    ERASE_CONTACT = "admin" / "erase_contact",
    EVICT = "maintenance" / "evict",
    GET = "ephemeral" / "get",
    GET_AND_DELETE = "ephemeral" / "get_and_delete",
    GIVE_BACK = "lease" / "give_back",
    HEARTBEAT = "membership" / "heartbeat",
    HISTORY = "queries" / "history",
    JOURNAL_NOTES = "journal" / "journal_notes",
    JOURNAL_STATUS = "journal" / "journal_status",
    JUMP = "identity" / "jump",
    KEPT_PAYLOADS = "queries" / "kept_payloads",
    LEASE_FOLLOWERS = "lease" / "lease_followers",
    LEASE_NOTICES = "outbox" / "lease_notices",
    LINK_ARCHIVE = "journal" / "link_archive",
    LOCATE_EVENT = "queries" / "locate_event",
    LOG_REACH = "queries" / "log_reach",
    MAINTAIN = "maintenance" / "maintain",
    MARK_ERASED = "journal" / "mark_erased",
    MIGRATE_FENCE = "migrate" / "migrate_fence",
    MIGRATE_REMOVE = "migrate" / "migrate_remove",
    MIGRATE_WRITE = "migrate" / "migrate_write",
    MOVE_OLD_ROWS = "lease" / "move_old_rows",
    NOTE_RESTART = "connection" / "note_restart",
    PURGE = "maintenance" / "purge",
    PUT_ENDPOINT = "admin" / "put_endpoint",
    PUT_IF_ABSENT = "ephemeral" / "put_if_absent",
    PUT_MEMORY_REPORT = "maintenance" / "put_memory_report",
    PUT_NOTICE_URL = "outbox" / "put_notice_url",
    PUT_REPLAY = "replays" / "put_replay",
    PUT_WORKSPACE = "admin" / "put_workspace",
    QUOTA = "queries" / "quota",
    READ_IDENTITY = "identity" / "read_identity",
    READ_JOURNAL = "journal" / "read_journal",
    RECORD_AUDIT = "audit" / "record_audit",
    RECORD_TEST = "admin" / "record_test",
    REGISTER = "membership" / "register",
    RENEW = "lease" / "renew",
    REPLACE = "encryption" / "replace",
    RESEND = "admin" / "resend",
    RESEND_ARCHIVED = "journal" / "resend_archived",
    RESENDABLE = "replays" / "resendable",
    RESTORE = "admin" / "restore",
    HAND_OVER = "admin" / "hand_over",
    RETRYING = "queries" / "retrying",
    REVOKE_TOKENS = "admin" / "revoke_tokens",
    ROUTING = "admin" / "routing",
    SAMPLE_JOURNAL = "journal" / "sample_journal",
    SETTLE = "outbox" / "settle",
    STATS = "queries" / "stats",
    TRIM = "maintenance" / "trim",
    TRIM_JOURNAL = "journal" / "trim_journal",
    UNBLOCK = "admin" / "unblock",
    WARN_BEHIND = "maintenance" / "warn_behind",
    WRITE_IDENTITY = "identity" / "write_identity",
}

macro_rules! includes {
    ($($name:literal),+ $(,)?) => {
        /// The files that scripts can include.
        const INCLUDES: &[(&str, &str)] = &[$(($name, include_str!(concat!("lua/include/", $name, ".lua")))),+];
    };
}

includes!(
    "attempts_log",
    "audit",
    "backlog",
    "batch_size",
    "behind",
    "chunks",
    "clock_steps",
    "commit",
    "condition_counts",
    "delivered",
    "drop_warnings",
    "dropped",
    "dropped_list",
    "endpoint_counts",
    "endpoint_state",
    "ephemeral",
    "erasures",
    "error_quota",
    "external_ids",
    "failures",
    "fenced_commands",
    "followers",
    "footprint",
    "frame",
    "generations",
    "health",
    "identity",
    "journal",
    "journal_gap",
    "journal_state",
    "jump",
    "kept",
    "key_types",
    "lane_choice",
    "lane_state",
    "lease",
    "limits",
    "memory_usage",
    "next_events",
    "numbering",
    "old_rows",
    "outage",
    "outbox",
    "packed_summary",
    "partial_events",
    "policy",
    "queue",
    "rate",
    "release",
    "replay",
    "resending",
    "retry",
    "routing",
    "seen",
    "shared_bodies",
    "states",
    "statistics",
    "subscription",
    "successes",
    "time",
    "token_generation",
    "visits",
    "waiting",
);

impl Script {
    /// Resolves the directives. Panics if one is wrong, which a test rules out.
    fn new(source: &'static str) -> Self {
        let mut keys = KeyNames::default();
        let mut flags = String::new();
        for line in source.lines() {
            if let Some(flag) = line.strip_prefix("--@flags ") {
                flags = format!(" flags={flag}");
            } else if let Some(names) = line.strip_prefix("--@keys ") {
                keys.add(names);
            }
        }
        let mut text = format!("#!lua{flags}\n{}", keys.lua());
        let mut included = BTreeSet::new();
        expand(source, &mut included, &mut text);
        let text = with_constants(&with_few_locals(changed_for_test(without_unused(&text))), &included);
        let hash = redis::Script::new(&text).get_hash().to_owned();
        Self { text, hash, keys }
    }
}

/// A script may have 200 locals in scope. With more functions than this, it comes close.
const FUNCTIONS_IN_SCOPE_MAX: usize = 150;

/// The statements of a script, last first. Each begins at a line without indentation.
fn statements_from_end(text: &str) -> Vec<String> {
    let mut lines: Vec<_> = text.lines().collect();
    let mut statements = Vec::new();
    while !lines.is_empty() {
        let begins_statement = |line: &&str| !line.is_empty() && !line.starts_with(' ') && *line != "end";
        let statement = lines.split_off(lines.iter().rposition(begins_statement).unwrap_or(0));
        statements.push(statement.join("\n") + "\n");
    }
    statements
}

/// The name of the function that a statement defines.
fn function_of(statement: &str) -> Option<&str> {
    statement.strip_prefix("local function ")?.split('(').next()
}

/// Leaves out the functions that a script includes but does not use. Redis would create them on each call.
fn without_unused(text: &str) -> String {
    // A function is defined before its uses, so one pass from the end finds all of them.
    let statements = statements_from_end(text);
    let mut kept = Vec::new();
    let mut used_names = BTreeSet::new();
    for statement in &statements {
        if function_of(statement).is_none_or(|name| used_names.contains(name)) {
            used_names.extend(statement.split(ends_name));
            kept.push(statement.as_str());
        }
    }
    kept.into_iter().rev().collect()
}

/// Keeps a long script within Lua's limit on locals. Each run of functions gets a block of its own, and only those that are
/// used behind it are declared outside.
fn with_few_locals(text: String) -> String {
    let statements = statements_from_end(&text);
    if statements.iter().filter_map(|statement| function_of(statement)).count() <= FUNCTIONS_IN_SCOPE_MAX {
        return text;
    }
    let mut parts = Vec::new();
    let mut used_later = BTreeSet::new();
    for run in statements.chunk_by(|one, other| function_of(one).is_some() && function_of(other).is_some()) {
        let mut declarations = String::new();
        let mut body = String::new();
        for statement in run.iter().rev() {
            if let Some(name) = function_of(statement).filter(|name| used_later.contains(name)) {
                declarations += &format!("local {name}\n");
                body += statement.trim_start_matches("local ");
            } else {
                body += statement;
            }
        }
        parts.push(if function_of(&run[0]).is_some() { format!("{declarations}do\n{body}end\n") } else { body });
        used_later.extend(run.iter().flat_map(|statement| statement.split(ends_name)));
    }
    parts.into_iter().rev().collect()
}

/// Replaces the constants that a script has requested by their values.
fn with_constants(text: &str, included: &BTreeSet<(Directive, &str)>) -> String {
    let known = BTreeMap::from_iter(schema::constants::lua_constants());
    let requested = included.iter().filter(|(directive, _)| *directive == Directive::Constants);
    let values: BTreeMap<_, _> =
        requested.map(|(_, name)| (*name, known.get(name).expect("the constant exists").as_str())).collect();
    let parts = text.split_inclusive(ends_name).flat_map(|part| {
        let name = part.trim_end_matches(ends_name);
        [values.get(name).copied().unwrap_or(name), &part[name.len()..]]
    });
    parts.collect()
}

/// Whether a character cannot be part of a name in Lua.
fn ends_name(character: char) -> bool {
    !character.is_alphanumeric() && character != '_'
}

/// A directive that inserts something once.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Directive {
    Constants,
    Include,
    Records,
}

/// Appends a source to the text, with what it includes. Comments are left out.
fn expand(source: &'static str, included: &mut BTreeSet<(Directive, &'static str)>, text: &mut String) {
    for line in source.lines() {
        if let Some(names) = line.strip_prefix("--@include ") {
            for name in names.split(' ') {
                if !included.insert((Directive::Include, name)) {
                    continue;
                }
                let (_, include) = INCLUDES.iter().find(|(known, _)| *known == name).expect("the included file exists");
                expand(include, included, text);
            }
        } else if let Some(names) = line.strip_prefix("--@records ") {
            for name in names.split(' ').filter(|name| included.insert((Directive::Records, name))) {
                *text += &schema::lua_definition(name).expect("the record exists");
            }
        } else if let Some(names) = line.strip_prefix("--@constants ") {
            included.extend(names.split(' ').map(|name| (Directive::Constants, name)));
        } else if !line.trim_start().starts_with("--") {
            *text += line;
            text.push('\n');
        }
    }
}

impl KeyNames {
    /// Reads the rest of a `--@keys` line.
    fn add(&mut self, line: &'static str) {
        let mut words = line.split(' ');
        let (names, known) = match words.next() {
            Some("partition") => (&mut self.partition, PARTITION_KEYS),
            Some("workspace") => (&mut self.workspace, WORKSPACE_KEYS),
            Some("endpoint") => (&mut self.endpoint, ENDPOINT_KEYS),
            Some("lane") => (&mut self.lane, LANE_KEYS),
            kind => panic!("unknown kind of key: {kind:?}"),
        };
        names.extend(words);
        let unknown = names.iter().find(|name| !known.iter().any(|(known, ..)| *known == **name));
        assert!(unknown.is_none(), "unknown key: {unknown:?}");
    }

    /// The functions that create the tables of things, with their keys by name. `first` is the position of the first key in
    /// `KEYS`. Each function also returns the position behind the last one.
    fn lua(&self) -> String {
        if self.partition.is_empty() {
            return String::new();
        }
        let [partition, workspace, endpoint, lane] =
            [&self.partition, &self.workspace, &self.endpoint, &self.lane].map(|names| (keys_lua(names), names.len()));
        let endpoint_fields = format!("workspace = workspace, lanes = {{}}, changed = false, {}", endpoint.0);
        let lane_fields = format!("endpoint = endpoint, id = id, changed = false, {}", lane.0);
        [
            format!("local function new_partition(first) return {{{}}}, first + {} end\n", partition.0, partition.1),
            format!(
                "local function new_workspace(first, partition) return {{partition = partition, {}}}, first + {} end\n",
                workspace.0, workspace.1
            ),
            EndpointRecord::lua_constructor("first, workspace", &endpoint_fields, &format!("first + {}", endpoint.1)),
            LaneRecord::lua_constructor("first, endpoint, id", &lane_fields, &format!("first + {}", lane.1)),
        ]
        .concat()
    }
}

/// The fields of a Lua table that have the keys.
fn keys_lua(names: &[&str]) -> String {
    names.iter().enumerate().map(|(position, name)| format!("{name} = KEYS[first + {position}], ")).collect()
}

/// Changes a script as the tests ask for. `RECADERO_TEST_SCRIPTS` is added as a comment, so Redis sees the scripts of another
/// release. `RECADERO_TEST_BUG` is `<text> => <other text>` and replaces one text by another.
#[cfg(feature = "testing")]
fn changed_for_test(mut text: String) -> String {
    if let Ok(bug) = std::env::var("RECADERO_TEST_BUG") {
        let (correct, wrong) = bug.split_once(" => ").expect("RECADERO_TEST_BUG is `<text> => <other text>`");
        text = text.replace(correct, wrong);
    }
    if let Ok(comment) = std::env::var("RECADERO_TEST_SCRIPTS") {
        text += &format!("\n-- {comment}\n");
    }
    text
}

#[cfg(not(feature = "testing"))]
fn changed_for_test(text: String) -> String {
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_directives_of_all_scripts_are_valid() {
        for (file, script) in ALL {
            assert!(script.text.starts_with("#!lua"), "{file}");
            assert!(!script.text.contains("--@"), "{file}: a directive is indented or misspelt");
        }
    }

    #[test]
    fn every_script_requests_the_constants_that_it_uses() {
        let constants = BTreeMap::from_iter(schema::constants::lua_constants());
        for (file, script) in ALL {
            assert_eq!(script.text.split(ends_name).find(|name| constants.contains_key(name)), None, "{file}");
        }
    }

    #[test]
    fn every_script_that_can_request_a_visit_has_the_key_for_it() {
        for (file, script) in ALL.iter().filter(|(_, script)| script.text.contains("partition.visits")) {
            assert!(script.text.contains("visits = KEYS["), "{file}");
        }
    }

    #[test]
    fn only_whole_names_of_requested_constants_are_replaced() {
        let requested = BTreeSet::from([(Directive::Constants, "IDLE")]);
        assert_eq!(with_constants("f(IDLE, STEP_IDLE, READY, IDLE)", &requested), "f(0, STEP_IDLE, READY, 0)");
    }

    #[test]
    fn a_function_is_left_out_if_only_unused_functions_call_it() {
        let used = "local function inner() end\nlocal function outer()\n  inner()\nend\n";
        let unused = "local function out() end\nlocal function unused()\n  if true then\n\n    out()\n  end\nend\n";
        assert_eq!(without_unused(&format!("{used}{unused}outer()\n")), format!("{used}outer()\n"));
    }

    #[test]
    fn in_a_long_script_only_functions_that_are_used_later_stay_in_scope() {
        let helpers = "local function helper() end\n".repeat(FUNCTIONS_IN_SCOPE_MAX);
        let long = format!("{helpers}local function main() helper() end\nmain()\n");
        assert_eq!(
            with_few_locals(long),
            format!("local main\ndo\n{helpers}function main() helper() end\nend\nmain()\n")
        );
        assert_eq!(with_few_locals(helpers.clone()), helpers);
    }

    #[test]
    fn a_script_gets_its_keys_by_name() {
        let mut keys = KeyNames::default();
        for line in ["partition key due_healthy", "workspace key", "endpoint key log", "lane queue"] {
            keys.add(line);
        }
        let lua = keys.lua();
        for function in [
            "new_partition(first) return {key = KEYS[first + 0], due_healthy = KEYS[first + 1], }, first + 2 end",
            "new_workspace(first, partition) return {partition = partition, key = KEYS[first + 0], }, first + 1 end",
        ] {
            assert!(lua.contains(function), "{function} is not in {lua}");
        }
        for part in [
            "changed = false, key = KEYS[first + 0], log = KEYS[first + 1], }\n",
            "return record, first + 2\nend",
            "changed = false, queue = KEYS[first + 0], }\n",
            "return record, first + 1\nend",
        ] {
            assert!(lua.contains(part), "{part} is not in {lua}");
        }
    }
}
