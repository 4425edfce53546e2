//! Calls in scripts that are replaced by their code. They name fields, and cost no more than counted positions would.
//!
//! ```lua
//! -- Returns the named fields, in this order. The call must be the only value of a `local` statement.
//! local state, due_ms = fields_of_lane(record, 'state due_ms')
//! -- Like `struct.unpack`, it can start at a position, and its last result is the position behind the record.
//! local id, behind = fields_of_place(args.places, 'lane_id', position)
//! -- A copy with other values in some fields. The rest stays as it is, also what a later release has added.
//! record = with_lane(record, {state = READY, due_ms = now})
//! return trim_reply{has_more = true, deleted = 3}
//! -- A table with the fields that the script reads as `policy.<field>`.
//! local policy = used_fields_of_policy(context.policy)
//! ```
//!
//! A stored record can be shorter than today's, so it passes through `whole_<name>(packed)` first. A wrong name panics, which a
//! test rules out.
//!
//! These calls serve the *fast path*. Lua builds a script's functions and tables anew for each call, which can cost
//! more than its commands. So the three scripts that run for each event begin with code for a healthy lane of an
//! enabled endpoint, which touches only single fields. The general code can handle the same claims and commits, and a
//! test checks that both paths store the same bytes.
//!
//! Rejected: a further commit script for a single lane, without any function. It is cheaper for one busy lane, but
//! repeats the rules of the log, the statistics and the journal. Redis is far from its limit with that load, and under
//! load, lanes share their calls.

use std::collections::BTreeSet;

use super::Declarations;
use super::assembly::ends_name;
use crate::encoding::record::{FieldFormat, constant_name, format_of, has_fixed_size};
use crate::schema;

/// Skipping more bytes than this one by one takes longer than reading them as a string.
const PADDING_MAX: usize = 3;

/// Replaces all such calls.
pub fn expand(text: String, declarations: &Declarations) -> String {
    let mut text = with_used_policy(text);
    for (name, fields) in schema::records() {
        while let Some(call) = LuaCall::last(&text, &format!("fields_of_{name}(")) {
            let local_at = text[..call.start].rfind("local ").expect("fields are read into locals");
            let locals = text[local_at + "local ".len()..call.start].trim_end().trim_end_matches('=');
            let code = read_fields(fields, &locals.split(',').map(str::trim).collect::<Vec<_>>(), &call.arguments);
            text.replace_range(local_at..call.end, &code);
        }
        while let Some(call) = LuaCall::last(&text, &format!("with_{name}(")) {
            let changes =
                LuaCall::last(&format!("table{}", call.arguments[1]), "table{").expect("the changes are a table");
            text.replace_range(call.start..call.end, &change_fields(fields, &call.arguments[0], &changes.arguments));
        }
    }
    for (name, fields) in &declarations.replies {
        let constructor = constant_name("", name).trim_start_matches('_').to_lowercase() + "{";
        while let Some(call) = LuaCall::last(&text, &constructor) {
            text.replace_range(call.start..call.end, &build_reply(fields, &call.arguments));
        }
    }
    assert!(!text.contains("_reply{") && !text.contains("fields_of_"), "a script names a record that it does not have");
    text
}

/// The names behind `<table>.` in some code.
pub fn fields_read_of<'a>(code: &'a str, table: &str) -> BTreeSet<&'a str> {
    let prefix = format!("{table}.");
    let starts = whole_matches(code, &prefix).map(|at| at + prefix.len());
    starts.filter_map(|start| code[start..].split(ends_name).next()).collect()
}

/// The positions at which a text begins a name.
fn whole_matches<'a>(code: &'a str, text: &'a str) -> impl Iterator<Item = usize> {
    let begins_name = |at: &usize| code[..*at].chars().next_back().is_none_or(ends_name);
    code.match_indices(text).map(|(at, _)| at).filter(begins_name)
}

fn with_used_policy(text: String) -> String {
    let used = Vec::from_iter(fields_read_of(&text, "policy"));
    let table: Vec<_> = used.iter().map(|field| format!("{field} = {field}")).collect();
    let call = format!("fields_of_policy(context.policy, '{}')", used.join(" "));
    let (used, table) = (used.join(", "), table.join(", "));
    let code = format!("local policy do local {used} = {call} policy = {{{table}}} end");
    text.replace("local policy = used_fields_of_policy(context.policy)", &code)
}

/// A call of a function, or a table behind a name.
struct LuaCall {
    start: usize,
    end: usize,
    arguments: Vec<String>,
}

impl LuaCall {
    /// Finds the last one that begins with this name and bracket. So it has none of the same kind in it.
    fn last(text: &str, opening: &str) -> Option<Self> {
        let start = whole_matches(text, opening).last()?;
        let mut argument_at = start + opening.len();
        let mut arguments = Vec::new();
        let mut depth = 0;
        let mut is_quoted = false;
        for (at, character) in text.char_indices().skip_while(|(at, _)| *at < start + opening.len()) {
            match character {
                '\'' => is_quoted = !is_quoted,
                _ if is_quoted => {}
                '(' | '{' | '[' => depth += 1,
                ')' | '}' | ']' if depth > 0 => depth -= 1,
                ',' | ')' | '}' if depth == 0 => {
                    arguments.push(text[argument_at..at].trim().to_owned());
                    argument_at = at + 1;
                    if character != ',' {
                        arguments.retain(|argument| !argument.is_empty());
                        return Some(Self { start, end: at + 1, arguments });
                    }
                }
                _ => {}
            }
        }
        panic!("{opening} is not closed");
    }
}

/// The value that `<field> = <value>` assigns to each of some fields.
fn values_of<'a>(fields: &[&str], assignments: &'a [String]) -> Vec<Option<&'a str>> {
    let mut values = vec![None; fields.len()];
    for assignment in assignments {
        let (name, value) = assignment.split_once('=').expect("each value has the name of its field");
        let position = fields.iter().position(|field| *field == name.trim());
        values[position.unwrap_or_else(|| panic!("the record has no field {name}"))] = Some(value.trim());
    }
    values
}

/// One `struct.unpack` that skips the fields which the call does not name.
fn read_fields(fields: &[FieldFormat], locals: &[&str], arguments: &[String]) -> String {
    let list = arguments.get(1).and_then(|list| list.strip_prefix('\'')?.strip_suffix('\''));
    let wanted: Vec<_> = list.expect("the second argument names the fields").split(' ').collect();
    let found = fields.iter().filter(|field| wanted.contains(&field.0)).count();
    assert_eq!(found, wanted.len(), "one of the fields {wanted:?} is unknown or repeated");
    let behind = match locals.get(wanted.len()..) {
        Some([]) => None,
        Some([behind]) => Some(*behind),
        _ => panic!("the locals {locals:?} do not fit the fields {wanted:?}"),
    };
    let local_of = |field: &FieldFormat| wanted.iter().position(|name| *name == field.0).map(|at| locals[at]);
    let last = fields.iter().rposition(|field| wanted.contains(&field.0)).expect("a field is read");
    let needed = if behind.is_some() { fields } else { &fields[..=last] };
    let is_skipped = |field: &FieldFormat| !wanted.contains(&field.0) && has_fixed_size(field);
    let mut position = arguments.get(2).cloned().unwrap_or_else(|| "1".to_owned());
    let mut format = String::new();
    let mut names = Vec::new();
    for run in needed.chunk_by(|one, other| is_skipped(one) && is_skipped(other)) {
        let bytes: usize = run.iter().map(|field| field.2).sum();
        if !is_skipped(&run[0]) {
            format += &format_of(&run[0]);
            names.push(local_of(&run[0]).unwrap_or("_"));
        } else if format.is_empty() {
            position += &format!(" + {bytes}");
        } else if bytes <= PADDING_MAX {
            format += &"x".repeat(bytes);
        } else {
            format += &format!("c{bytes}");
            names.push("_");
        }
    }
    names.extend(behind);
    format!("local {} = struct.unpack('>{format}', {}, {position})", names.join(", "), arguments[0])
}

/// One `struct.pack` that copies the bytes between the changed fields.
fn change_fields(fields: &[FieldFormat], packed: &str, assignments: &[String]) -> String {
    assert!(fields.iter().all(has_fixed_size) && !packed.contains('('), "{packed} cannot be changed in place");
    let names: Vec<_> = fields.iter().map(|field| field.0).collect();
    let mut format = String::new();
    let mut values = Vec::new();
    let mut written = 0;
    let mut offset = 0;
    for (field, value) in fields.iter().zip(values_of(&names, assignments)) {
        if let Some(value) = value {
            if offset > written {
                // `struct.pack` takes as much of a string as the format says.
                format += &format!("c{}", offset - written);
                let unchanged = format!("string.sub({packed}, {}, {offset})", written + 1);
                values.push(if written == 0 { packed.to_owned() } else { unchanged });
            }
            format += &format_of(field);
            values.push(value.to_owned());
            written = offset + field.2;
        }
        offset += field.2;
    }
    format!("(struct.pack('>{format}', {}) .. string.sub({packed}, {}))", values.join(", "), written + 1)
}

/// A list with the values in the order of the fields. A nil would end it, so that becomes false.
fn build_reply(fields: &[&str], assignments: &[String]) -> String {
    let mut values = values_of(fields, assignments);
    while values.last() == Some(&None) {
        values.pop();
    }
    let element = |value: Option<&str>| value.map_or_else(|| "false".to_owned(), |value| format!("({value}) or false"));
    format!("{{{}}}", values.into_iter().map(element).collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expanded(code: &str) -> String {
        let mut declarations = Declarations::default();
        declarations.replies.insert("TrimReply", &["has_more", "ready", "deleted", "freed_bytes"]);
        expand(code.to_owned(), &declarations)
    }

    #[test]
    fn only_the_named_fields_are_read() {
        assert_eq!(
            expanded("local due_ms, pool =\n  fields_of_lane(f(a, b), 'due_ms pool') g()"),
            "local pool, _, due_ms = struct.unpack('>Bc24I8', f(a, b), 1 + 1) g()"
        );
        assert_eq!(
            expanded("local partition_at, behind = fields_of_place(places, 'partition_at', at)"),
            "local partition_at, _, _, behind = struct.unpack('>I4c12s', places, at)"
        );
    }

    #[test]
    fn the_names_of_the_locals_have_no_meaning() {
        assert_eq!(
            expanded("local state, behind = fields_of_lane(it, 'pool state')"),
            "local behind, state = struct.unpack('>BB', it, 1)"
        );
    }

    #[test]
    fn each_field_needs_one_name_and_one_local() {
        for code in [
            "local pool = fields_of_lane(it)",
            "local a = fields_of_lane(it, 'state pool')",
            "local a, b = fields_of_lane(it, 'pool pool')",
            "local a, b, c = fields_of_lane(it, 'pool')",
        ] {
            assert!(std::panic::catch_unwind(|| expanded(code)).is_err(), "{code}");
        }
    }

    #[test]
    fn a_change_keeps_the_other_fields_and_what_follows_them() {
        assert_eq!(
            expanded("with_lane(it, {due_ms = max(1, 2), pool = a == b})"),
            "(struct.pack('>c1Bc24I8', it, a == b, string.sub(it, 3, 26), max(1, 2)) .. string.sub(it, 35))"
        );
    }

    #[test]
    fn a_reply_has_its_fields_in_the_declared_order() {
        assert_eq!(
            expanded("trim_reply{deleted = f(',}'), has_more = a,\n}"),
            "{(a) or false, false, (f(',}')) or false}"
        );
        assert_eq!(expanded("trim_reply{}"), "{}");
    }

    #[test]
    fn a_misspelt_name_is_found() {
        for code in [
            "trim_reply{more = 1}",
            "trimm_reply{}",
            "local due_ms = fields_of_lane(a, 'due')",
            "with_lane(a, {due = 1})",
        ] {
            assert!(std::panic::catch_unwind(|| expanded(code)).is_err(), "{code}");
        }
    }
}
