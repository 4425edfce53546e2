//! Puts the text of a script together, from its file and what its directives name.

use std::collections::{BTreeMap, BTreeSet};

use super::{Declarations, inline};
use crate::encoding::record::Record;
use crate::schema;
use crate::schema::{ENDPOINT_KEYS, EndpointRecord, LANE_KEYS, LaneRecord, PARTITION_KEYS, WORKSPACE_KEYS};

/// The names of the keys that a script gets of each thing.
#[derive(Default, Debug)]
pub struct KeyNames {
    pub partition: Vec<&'static str>,
    pub workspace: Vec<&'static str>,
    pub endpoint: Vec<&'static str>,
    pub lane: Vec<&'static str>,
}

macro_rules! includes {
    ($($name:literal),+ $(,)?) => {
        /// The files that scripts can include.
        const INCLUDES: &[(&str, &str)] = &[$(($name, include_str!(concat!("../", $name, ".lua")))),+];
    };
}

includes!(
    "admin/external_ids",
    "admin/stored_routing",
    "admin/token_generation",
    "append/condition_counts",
    "append/partial_events",
    "append/seen",
    "audit/audit",
    "dropped/discarding",
    "dropped/drop_warnings",
    "dropped/dropped",
    "dropped/dropped_list",
    "dropped/limits",
    "dropped/loss",
    "dropped/oldest",
    "ephemeral/ephemeral",
    "health/endpoint_counts",
    "health/endpoint_state",
    "health/error_quota",
    "health/health",
    "health/outage",
    "health/pace",
    "health/rate",
    "health/troubled",
    "identity/identity",
    "identity/jump_target",
    "identity/numbering",
    "journal/erasures",
    "journal/journal",
    "journal/journal_gap",
    "journal/journal_state",
    "journal/pause",
    "lanes/backlog",
    "lanes/backlog_warnings",
    "lanes/delivered",
    "lanes/event_list",
    "lanes/generations",
    "lanes/kept",
    "lanes/lane_choice",
    "lanes/lane_state",
    "lanes/moves",
    "lanes/queue",
    "lanes/release",
    "lanes/seek",
    "lanes/shared_bodies",
    "lanes/states",
    "lanes/subscription",
    "lease/batch_size",
    "lease/failures",
    "lease/followers",
    "lease/lease",
    "lease/next_events",
    "lease/outcomes",
    "lease/retry",
    "lease/successes",
    "lease/swallowed",
    "logs/attempts_log",
    "logs/old_rows",
    "logs/packed_summary",
    "logs/statistics",
    "maintenance/clock_steps",
    "maintenance/delay_watch",
    "maintenance/ended_lanes",
    "maintenance/key_types",
    "maintenance/readings",
    "maintenance/retention",
    "maintenance/step",
    "maintenance/visits",
    "memory_pressure/behind",
    "memory_pressure/borrowed_memory",
    "memory_pressure/borrowing",
    "memory_pressure/footprint",
    "memory_pressure/memory_usage",
    "migrate/fenced_commands",
    "outbox/outbox",
    "replays/former_drop",
    "replays/replay",
    "replays/resending",
    "replays/waiting",
    "scripts/all_lanes",
    "scripts/arguments",
    "scripts/chunks",
    "scripts/frame",
    "scripts/names",
    "scripts/places",
    "scripts/policy",
    "scripts/time",
    "spill/replies",
    "spill/spill",
);

/// A script without the code that reads its inputs.
pub struct Source {
    pub keys: KeyNames,
    flags: String,
    code: String,
    included: BTreeSet<(Directive, &'static str)>,
}

impl Source {
    /// Resolves the directives. Panics if one is wrong, which a test rules out.
    pub fn new(file: &'static str) -> Self {
        let mut keys = KeyNames::default();
        let mut flags = String::new();
        for line in file.lines() {
            if let Some(flag) = line.strip_prefix("--@flags ") {
                flags = format!(" flags={flag}");
            } else if let Some(names) = line.strip_prefix("--@keys ") {
                keys.add(names);
            }
        }
        let mut code = keys.lua();
        let mut included = BTreeSet::new();
        expand(file, &mut included, &mut code);
        Self { keys, flags, code: without_unused(&code), included }
    }

    /// The fields that the code reads of a table, such as `args`.
    pub fn fields_read_of(&self, table: &str) -> BTreeSet<&str> {
        inline::fields_read_of(&self.code, table)
    }

    /// The text that Redis runs. `inputs` is the code that reads keys and arguments.
    pub fn text(&self, inputs: &str, declarations: &Declarations) -> String {
        let mut text = format!("#!lua{}\n", self.flags);
        expand("--@include scripts/arguments", &mut BTreeSet::new(), &mut text);
        let text = changed_for_test(without_unused(&(text + inputs + &self.code)));
        let text = inline::expand(text, declarations);
        with_constants(&text, &self.included, [self.keys.offsets(), declarations.codes.clone()].concat())
    }
}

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

/// The name of the function or the empty table that a statement defines, such as `save`, `Health` or `Health.save`.
fn defined_by(statement: &str) -> Option<&str> {
    match statement.trim_start_matches("local ").strip_prefix("function ") {
        Some(function) => function.split('(').next(),
        None => {
            let table = statement.strip_prefix("local ")?.trim_end().strip_suffix(" = {}");
            table.filter(|name| !name.contains(ends_name))
        }
    }
}

/// The names in some code, with the fields that follow them: `Health.save` is one.
fn dotted_names(code: &str) -> impl Iterator<Item = &str> {
    code.split(|character| character != '.' && ends_name(character)).flat_map(|names| names.split(".."))
}

/// Leaves out the functions and tables that a script includes but does not use. Redis would create them on each call.
fn without_unused(text: &str) -> String {
    // A function is defined before its uses, so one pass from the end finds all of them.
    let statements = statements_from_end(text);
    let mut kept = Vec::new();
    let mut used_names = BTreeSet::new();
    for statement in &statements {
        if defined_by(statement).is_none_or(|name| used_names.contains(name)) {
            for name in dotted_names(statement) {
                // `Health.save` also uses `Health`, but not `save`.
                used_names.insert(name);
                used_names.extend(name.split('.').next());
            }
            kept.push(statement.as_str());
        }
    }
    kept.into_iter().rev().collect()
}

/// Replaces the constants and enums that a script has requested, and some `others`, by their values.
fn with_constants(text: &str, included: &BTreeSet<(Directive, &str)>, mut others: Vec<(String, String)>) -> String {
    let records = included.iter().filter(|(directive, _)| *directive == Directive::Records);
    others.extend(records.filter_map(|(_, name)| schema::lua_codes(name)).flatten());
    let known = BTreeMap::from_iter(schema::constants::lua_constants());
    let requested = included.iter().filter(|(directive, _)| *directive == Directive::Constants);
    let mut values: BTreeMap<_, _> =
        requested.map(|(_, name)| (*name, known.get(name).expect("the constant exists").as_str())).collect();
    values.extend(others.iter().map(|(name, value)| (name.as_str(), value.as_str())));
    let parts = text.split_inclusive(ends_name).flat_map(|part| {
        let name = part.trim_end_matches(ends_name);
        [values.get(name).copied().unwrap_or(name), &part[name.len()..]]
    });
    parts.collect()
}

/// Whether a character cannot be part of a name in Lua.
pub fn ends_name(character: char) -> bool {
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
                if schema::lua_codes(name).is_none() {
                    *text += &schema::lua_definition(name).expect("the record exists");
                }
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

    /// The constants that say how far behind the first key of a thing each of its keys is, such as `LANE_QUEUE`.
    fn offsets(&self) -> Vec<(String, String)> {
        let mut offsets = Vec::new();
        for (kind, names) in [
            ("partition", &self.partition),
            ("workspace", &self.workspace),
            ("endpoint", &self.endpoint),
            ("lane", &self.lane),
        ] {
            for (offset, name) in names.iter().enumerate() {
                offsets.push((format!("{kind}_{name}").to_uppercase(), offset.to_string()));
            }
        }
        offsets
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
    use crate::scripts::scripts;

    #[test]
    fn the_directives_of_all_scripts_are_valid() {
        for (file, script) in scripts() {
            assert!(script.text.starts_with("#!lua"), "{file}");
            assert!(!script.text.contains("--@"), "{file}: a directive is indented or misspelt");
        }
    }

    #[test]
    fn every_script_requests_the_constants_that_it_uses() {
        let constants = BTreeMap::from_iter(schema::constants::lua_constants());
        for (file, script) in scripts() {
            assert_eq!(script.text.split(ends_name).find(|name| constants.contains_key(name)), None, "{file}");
        }
    }

    #[test]
    fn every_script_that_can_request_a_visit_has_the_key_for_it() {
        for (file, script) in scripts().filter(|(_, script)| script.text.contains("partition.visits")) {
            assert!(script.text.contains("visits = KEYS["), "{file}");
        }
    }

    #[test]
    fn only_whole_names_of_requested_constants_are_replaced() {
        let requested = BTreeSet::from([(Directive::Constants, "IDLE")]);
        assert_eq!(
            with_constants("f(IDLE, STEP_IDLE, READY, IDLE)", &requested, Vec::new()),
            "f(0, STEP_IDLE, READY, 0)"
        );
    }

    #[test]
    fn a_function_is_left_out_if_only_unused_functions_call_it() {
        let used = "local function inner() end\nlocal function outer()\n  inner()\nend\n";
        let unused = "local function out() end\nlocal function unused()\n  if true then\n\n    out()\n  end\nend\n";
        assert_eq!(without_unused(&format!("{used}{unused}outer()\n")), format!("{used}outer()\n"));
    }

    #[test]
    fn a_table_keeps_only_its_used_functions_and_is_left_out_without_any() {
        let used = "local Used = {}\n\nfunction Used.save() end\n";
        let unused =
            "function Used.load() end\nlocal Other = {}\nfunction Other.save() end\nlocal function save() end\n";
        assert_eq!(without_unused(&format!("{used}{unused}Used.save()\n")), format!("{used}Used.save()\n"));
    }

    /// luacheck does not check the fields of a table.
    #[test]
    fn every_function_of_a_table_is_defined_once_and_before_its_uses() {
        let is_in_table = |name: &&str| name.starts_with(char::is_uppercase) && name.contains('.');
        for (file, script) in scripts() {
            let mut defined = BTreeSet::new();
            for line in script.text.lines() {
                if let Some(name) = defined_by(line).filter(is_in_table) {
                    assert!(defined.insert(name), "{file} defines {name} twice");
                }
                assert_eq!(dotted_names(line).filter(is_in_table).find(|name| !defined.contains(name)), None, "{file}");
            }
        }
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
        assert!(keys.offsets().contains(&("PARTITION_DUE_HEALTHY".to_owned(), "1".to_owned())));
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
