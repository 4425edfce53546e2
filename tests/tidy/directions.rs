//! Dependencies between modules have one direction (ARCHITECTURE.md, *Code map*).
//!
//! There are two rules, which are checked with the paths in the code:
//!
//! - A top-level module uses only modules of a lower level. Modules of the same name in different packages count as one.
//! - The submodules of a module have no dependency cycles. A module and its own submodules may use each other.

use std::collections::{BTreeMap, BTreeSet};

use super::{File, files, files_in, is_source};

/// The top-level modules, lowest level first. Modules of the same level do not use each other.
const LEVELS: [&[&str]; 14] = [
    &[
        "backoff",
        "batching",
        "clock",
        "command",
        "event_texts",
        "keyed_permits",
        "rate_limiter",
        "sensitive",
        "sha256",
        "testing",
        "tls",
    ],
    &["decide"],
    &["message", "observe"],
    &["publisher", "store"],
    &["failures", "rejects", "webhook"],
    &["wording"],
    &["consume", "deliver", "notify"],
    &["api"],
    &["console"],
    &["public_port"],
    &["app", "asyncapi", "dns", "swagger_ui"],
    &["dev"],
    &["config"],
    &["cli"],
];

type Path = Vec<String>;

/// The module `by` uses the module `of`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Use {
    by: Path,
    of: Path,
}

fn module(file: &File) -> Option<Path> {
    let path = file.source_path()?.strip_suffix(".rs")?;
    let is_module = !matches!(path, "lib" | "main") && !path.starts_with("bin/");
    is_module.then(|| path.split('/').map(str::to_owned).collect())
}

/// The code of a file without comments and unit tests. Tests may use any module.
fn code(file: &File) -> String {
    let code: String = file.code().flat_map(|(_, line)| [line, "\n"]).collect();
    code.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().to_owned()
}

/// The paths that begin with `crate` or `super`. Groups in braces are expanded.
fn paths(code: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for (at, _) in code.match_indices("crate::").chain(code.match_indices("super::")) {
        let is_start = !code[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_' || c == ':' || c == '$');
        if is_start {
            expand(&code[at..], String::new(), &mut paths);
        }
    }
    paths
}

/// Adds the paths at the start of `text` with their prefix, and returns the length of their text.
fn expand(text: &str, prefix: String, paths: &mut Vec<String>) -> usize {
    let in_path = |c: char| c.is_alphanumeric() || c == '_' || c == ':';
    let end = text.find(|c| !in_path(c)).unwrap_or(text.len());
    let path = format!("{prefix}{}", &text[..end]);
    if !(path.ends_with("::") && text[end..].starts_with('{')) {
        paths.push(path);
        return end;
    }
    let mut at = end + 1;
    while let Some(next) = text[at..].find(|c: char| !c.is_whitespace() && c != ',') {
        at += next;
        if text[at..].starts_with('}') {
            return at + 1;
        }
        at += expand(&text[at..], path.clone(), paths).max(1);
        if let Some(renamed) = text[at..].strip_prefix(" as ") {
            at += 4 + renamed.find(|c| !in_path(c)).unwrap_or(0);
        }
    }
    text.len()
}

/// The module that a path refers to, when it is used in the module `by`.
fn target(by: &Path, path: &str, modules: &BTreeSet<Path>) -> Option<Path> {
    let mut parts: Vec<_> = path.split("::").filter(|part| !part.is_empty()).collect();
    let mut full = by.clone();
    if parts[0] == "crate" {
        full.clear();
        parts.remove(0);
    }
    while parts.first() == Some(&"super") {
        full.pop();
        parts.remove(0);
    }
    full.extend(parts.into_iter().map(str::to_owned));
    while !full.is_empty() && !modules.contains(&full) {
        full.pop();
    }
    (!full.is_empty() && full != *by).then_some(full)
}

fn uses(files: &[File]) -> BTreeSet<Use> {
    // Modules with these names contain tests or code for tests.
    let is_test = |path: &Path| path.iter().any(|part| matches!(part.as_str(), "tests" | "fakes" | "fixture"));
    let sources = files.iter().filter(|file| is_source(file)).filter_map(|file| Some((module(file)?, file)));
    let sources: Vec<_> = sources.filter(|(path, _)| !is_test(path)).collect();
    let modules = sources.iter().map(|(path, _)| path.clone()).collect();
    let uses = sources.iter().flat_map(|(by, file)| {
        let targets = paths(&code(file)).into_iter().filter_map(|path| target(by, &path, &modules));
        targets.map(|of| Use { by: by.clone(), of }).collect::<Vec<_>>()
    });
    uses.collect()
}

fn level(module: &str) -> usize {
    let level = LEVELS.iter().position(|level| level.contains(&module));
    level.unwrap_or_else(|| panic!("the module {module} has no level in tests/tidy/directions.rs"))
}

/// The uses that the levels do not allow.
fn forbidden(uses: &BTreeSet<Use>) -> Vec<String> {
    let wrong = uses.iter().filter(|Use { by, of }| {
        let (by, of) = (by[0].as_str(), of[0].as_str());
        by != of && level(by) <= level(of)
    });
    wrong.map(|Use { by, of }| format!("{} uses {}", by.join("::"), of.join("::"))).collect()
}

/// The dependency cycles among the submodules of each module.
fn cycles(uses: &BTreeSet<Use>) -> Vec<String> {
    // For each parent module, the submodules that use each other.
    let mut siblings: BTreeMap<&[String], BTreeMap<&str, BTreeSet<&str>>> = BTreeMap::new();
    for Use { by, of } in uses {
        let common = by.iter().zip(of).take_while(|(by, of)| by == of).count();
        if common < by.len() && common < of.len() {
            siblings.entry(&by[..common]).or_default().entry(&by[common]).or_default().insert(&of[common]);
        }
    }
    let mut cycles = Vec::new();
    for (parent, mut uses) in siblings {
        // Remove submodules that use no other one or are used by no other one. They cannot be part of a cycle.
        loop {
            let used: BTreeSet<_> = uses.values().flatten().copied().collect();
            let before = uses.len();
            let modules: BTreeSet<_> = uses.keys().copied().collect();
            uses.retain(|module, of| used.contains(module) && !of.is_disjoint(&modules));
            if uses.len() == before {
                break;
            }
        }
        if !uses.is_empty() {
            let cycle: Vec<_> = uses.into_keys().collect();
            cycles.push(format!("in {}: {}", parent.join("::"), cycle.join(", ")));
        }
    }
    cycles
}

#[test]
fn modules_use_lower_levels_only() {
    let wrong = forbidden(&uses(&files()));
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}

#[test]
fn submodules_have_no_dependency_cycles() {
    let wrong = cycles(&uses(&files()));
    assert!(wrong.is_empty(), "\n{}\n", wrong.join("\n"));
}

/// Prints the graph of the checkout in `RECADERO_TEST_GRAPH_OF`, or of this one (docs/adr/0030-one-direction.md).
#[test]
#[ignore = "prints a report and checks nothing"]
fn print_graph() {
    let files = std::env::var_os("RECADERO_TEST_GRAPH_OF").map_or_else(files, |top| files_in(top.as_ref()));
    let uses = uses(&files);
    // Before the levels existed, `operate` was the API and the console, and `command` was `cli`.
    let has_former_names = files.iter().any(|file| file.is_in("operate"));
    let level = |module: &str| match module {
        "operate" => level("api"),
        "command" if has_former_names => level("cli"),
        _ => level(module),
    };
    let edges = uses.iter().map(|Use { by, of }| (by[0].as_str(), of[0].as_str())).filter(|(by, of)| by != of);
    let edges: BTreeSet<_> = edges.collect();
    let modules: BTreeSet<_> = edges.iter().flat_map(|&(by, of)| [(level(by), by), (level(of), of)]).collect();
    println!("{} modules, {} edges", modules.len(), edges.len());
    for (_, module) in modules {
        let used: Vec<_> = edges.iter().filter(|(by, _)| *by == module).map(|(_, of)| *of).collect();
        if !used.is_empty() {
            println!("  {module} -> {}", used.join(" "));
        }
    }
    let upward = edges.iter().filter(|(by, of)| level(by) <= level(of)).map(|(by, of)| format!("{by} -> {of}"));
    for (title, lines) in [("upward edges", upward.collect()), ("groups with cycles", cycles(&uses))] {
        println!("{} {title}", lines.len());
        for line in lines {
            println!("  {line}");
        }
    }
}

#[test]
fn a_use_of_a_higher_level_is_found() {
    let files = [
        File::new("crates/core/src/decide.rs", "use crate::{clock, store::{Store, lease as l}};"),
        File::new("src/store.rs", "// crate::api\nuse crate::decide;\n#[cfg(test)]\nmod tests { use crate::api; }"),
        File::new("src/store/lease.rs", "fn a(of: &crate::clock::Clock) { super::super::config::check() }"),
        File::new("src/clock.rs", ""),
        File::new("src/config.rs", ""),
        File::new("src/api.rs", ""),
    ];
    let wrong = ["decide uses store", "decide uses store::lease", "store::lease uses config"];
    assert_eq!(forbidden(&uses(&files)), wrong);
}

#[test]
fn a_dependency_cycle_is_found() {
    let files = [
        File::new("src/a.rs", "use crate::b::{self};"),
        File::new("src/b/inner.rs", "use crate::c;"),
        File::new("src/b.rs", "use self::inner;"),
        File::new("src/c.rs", "fn f() { crate::a::g() }"),
        File::new("src/d.rs", "use crate::a;"),
        File::new("src/e/one.rs", "use super::two;"),
        File::new("src/e/two.rs", "use super::one;"),
        File::new("src/e.rs", ""),
    ];
    assert_eq!(cycles(&uses(&files)), ["in : a, b, c", "in e: one, two"]);
}
