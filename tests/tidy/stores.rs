//! Our stores implement every method of the store's traits.
//!
//! A new method needs a default body, so that other people's stores still compile. The compiler then asks nothing of ours.

use super::{File, files};

/// Where the memory store, the Redis store and the simulator's store are.
const STORES: [&str; 3] = ["crates/memory/src/", "crates/redis/src/", "tests/sim/"];

/// The methods of the top-level blocks whose first line begins with `start` and a trait of the store, as `Trait::method`.
fn methods<'a>(files: impl Iterator<Item = &'a File>, start: &str) -> Vec<String> {
    let first_word = |text: &'a str| text.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap();
    let mut methods = Vec::new();
    let mut owner = None;
    for (_, line) in files.flat_map(File::code) {
        if let Some(rest) = line.strip_prefix(start) {
            owner = Some(first_word(rest)).filter(|name| name.ends_with("Store") || *name == "Appender");
        } else if line == "}" {
            owner = None;
        } else if let Some(owner) = owner
            && let Some(rest) = line.strip_prefix("    async fn ").or(line.strip_prefix("    fn "))
        {
            methods.push(format!("{owner}::{}", first_word(rest)));
        }
    }
    methods
}

fn inherited_methods(files: &[File], store: &str) -> Vec<String> {
    let mut declared = methods(files.iter().filter(|file| file.path.starts_with("crates/core/")), "pub trait ");
    assert!(!declared.is_empty(), "the traits are not found");
    let implemented = methods(files.iter().filter(|file| file.path.starts_with(store)), "impl ");
    declared.retain(|method| !implemented.contains(method));
    declared
}

#[test]
fn our_stores_implement_every_method() {
    let files = files();
    for store in STORES {
        let inherited = inherited_methods(&files, store);
        assert!(inherited.is_empty(), "the store in {store} must implement {inherited:?}");
    }
}

#[test]
fn an_inherited_method_is_found() {
    let files = [
        File::new("crates/core/src/a.rs", "pub trait AStore: Send {\n    fn a();\n    async fn b() {\n    }\n}"),
        File::new("ours/a.rs", "impl AStore for Ours {\n    fn a() {}\n}\nimpl Ours {\n    async fn b() {}\n}"),
    ];
    assert_eq!(inherited_methods(&files, "ours/"), ["AStore::b"]);
}
