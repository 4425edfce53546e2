//! `cargo run -- dev` compiles quickly, because the demo needs no clients of servers
//! (`docs/adr/0023-crates-by-compile-time.md`).

use std::collections::{BTreeMap, BTreeSet};

use super::files;

/// The program of the demo.
const DEMO: &str = "recadero-dev";

/// Packages that take long to compile and that the demo does not need.
const EXCLUDED: [&str; 10] = [
    "hickory-resolver",
    "icu_properties",
    "lapin",
    "lettre",
    "opentelemetry",
    "prometheus",
    "redis",
    "regex-automata",
    "reqwest",
    "utoipa-swagger-ui-vendored",
];

/// The packages that `package` depends on, according to the text of a `Cargo.lock`.
fn dependencies<'a>(lock: &'a str, package: &'a str) -> BTreeSet<&'a str> {
    let mut direct: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for entry in lock.split("[[package]]").skip(1) {
        let name = entry.split('"').nth(1).unwrap_or_default();
        let list = entry.split_once("dependencies = [").map_or("", |(_, list)| list);
        // An item is a name, followed by a version if there are several.
        let items = list.split('"').skip(1).step_by(2).filter_map(|item| item.split(' ').next());
        direct.entry(name).or_default().extend(items);
    }
    let (mut found, mut open) = (BTreeSet::new(), vec![package]);
    while let Some(name) = open.pop() {
        let new = direct.get(name).into_iter().flatten().filter(|name| found.insert(**name));
        open.extend(new);
    }
    found
}

#[test]
fn the_demo_needs_no_clients_of_servers() {
    let files = files();
    let lock = files.iter().find(|file| file.path == "Cargo.lock").expect("Cargo.lock exists");
    let found = dependencies(&lock.text, DEMO);
    assert!(found.contains("tokio"), "the dependencies are not found any more");
    let excluded: Vec<_> = EXCLUDED.iter().filter(|name| found.contains(**name)).collect();
    assert!(excluded.is_empty(), "{DEMO} depends on {excluded:?}");
}

#[test]
fn indirect_dependencies_are_found() {
    let lock = "[[package]]\nname = \"a\"\ndependencies = [\n \"b 1.0.0\",\n]\n
        [[package]]\nname = \"b\"\ndependencies = [\n \"c\",\n]\n[[package]]\nname = \"c\"\nversion = \"1\"\n";
    assert_eq!(dependencies(lock, "a"), BTreeSet::from(["b", "c"]));
}
