//! The top-level modules of `core`, its *rooms*, import each other without a circle.

use std::collections::{BTreeMap, BTreeSet};

use super::{File, files, is_source};

/// For each room, the other rooms that it imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// The room of a file of `core`. Tests belong to none, because they may use every room.
fn room(file: &File) -> Option<&str> {
    let mut names = file.path.strip_prefix("crates/core/src/")?.trim_end_matches(".rs").split('/');
    let room = names.next()?;
    if !is_source(file) || names.any(|name| name == "tests") {
        return None;
    }
    // An exception: `wording` has the texts of `failures`, so the two are one subject.
    Some(if room == "wording" { "failures" } else { room })
}

/// The names that a file takes from the root of its crate.
fn imported_names(file: &File) -> Vec<String> {
    let code = file.code().map(|(_, line)| line).take_while(|line| !line.starts_with("mod tests {"));
    let mut code = code.collect::<Vec<_>>().join(" ");
    if file.source_path().is_some_and(|path| !path.contains('/')) {
        code = code.replace("super::", "crate::");
    }
    let paths = code.split("crate::").skip(1).flat_map(|path| match path.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap().split(',').collect(),
        None => vec![path],
    });
    let first_name = |path: &str| path.trim().chars().take_while(|c| c.is_alphanumeric() || *c == '_').collect();
    paths.map(first_name).collect()
}

fn imports(files: &[File]) -> Imports {
    let mut imports = Imports::new();
    for file in files {
        if let Some(room) = room(file) {
            let others = imported_names(file).into_iter().filter(|name| name != room);
            imports.entry(room.to_owned()).or_default().extend(others);
        }
    }
    imports
}

/// The imports that are part of a circle, or lead from one circle to another.
fn circles(mut imports: Imports) -> Imports {
    loop {
        let before = imports.clone();
        imports.retain(|room, used| {
            used.retain(|name| before.contains_key(name));
            !used.is_empty() && before.values().any(|others| others.contains(room))
        });
        if imports == before {
            return imports;
        }
    }
}

#[test]
fn the_rooms_of_core_import_without_a_circle() {
    let imports = imports(&files());
    assert!(imports["routing"].contains("events"), "the imports are not found");
    assert_eq!(circles(imports), Imports::new(), "move what both need to the lower room");
}

#[test]
fn a_circle_is_found() {
    let rooms_in_circles = |path: &str, text: &str| {
        let sources =
            [("a.rs", "use super::b::B;"), ("b/x.rs", "use crate::{c::C, d};"), ("e.rs", "crate::a"), (path, text)];
        let files = sources.map(|(path, text)| File::new(&format!("crates/core/src/{path}"), text));
        circles(imports(&files)).into_keys().collect::<String>()
    };
    assert_eq!(rooms_in_circles("d/x.rs", "fn f() -> crate::a::A {}"), "abd");
    assert_eq!(rooms_in_circles("d/x.rs", "use super::a; // crate::a\nmod tests {\nuse crate::a;"), "");
    assert_eq!(rooms_in_circles("d/tests.rs", "use crate::a;"), "");
}
