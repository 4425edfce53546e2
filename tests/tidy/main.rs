//! The house rules of CONTRIBUTING.md, as far as a program can check them.
//!
//! Each rule is a function that returns the violations in a file, and has two tests: one checks the project, and the
//! other shows that the rule finds a violation.
//!
//! An exception to a rule is listed next to the rule, with its reason. Clippy and other tests check these rules too:
//!
//! - A module is `foo.rs` next to the folder `foo/`, not `foo/mod.rs`.
//! - Only `clock.rs` of `core` calls the system's clocks. Other code takes a `Clock`, or uses `tokio::time`, which tests
//!   can pause.
//! - Only `crates/http` builds HTTP clients, apart from the sender of deliveries.
//! - Only commands print.
//! - A Lua script reads its arguments by their declared names, and unpacks long lists in chunks.
//!
//! Rejected: parsing Rust. It would find few additional violations, and the parser would be larger than all rules.

#![allow(clippy::unwrap_used)]

mod folders;
mod rooms;
mod styles;

use std::collections::HashSet;
use std::fs;
use std::path::Path;
use std::process::Command;

/// A file of the project. Its path is relative to the top directory and uses `/`.
struct File {
    path: String,
    text: String,
}

impl File {
    fn new(path: &str, text: &str) -> Self {
        Self { path: path.into(), text: text.into() }
    }

    /// The lines without comments, which may mention what code must not use, and their numbers.
    fn code(&self) -> impl Iterator<Item = (usize, &str)> {
        self.text.lines().enumerate().map(|(n, line)| (n + 1, line.split("//").next().unwrap_or_default()))
    }

    /// The path in the folder `src` of the file's package, or `None` if the file is elsewhere.
    fn source_path(&self) -> Option<&str> {
        let in_package = match self.path.strip_prefix("crates/") {
            Some(path) => path.split_once('/')?.1,
            None => &self.path,
        };
        in_package.strip_prefix("src/")
    }

    /// Whether this is the module's file or part of it: `store.rs` and `store/lease.rs` belong to `store`.
    fn is_in(&self, module: &str) -> bool {
        let suffix = self.source_path().and_then(|path| path.strip_prefix(module));
        suffix.is_some_and(|suffix| suffix.starts_with(['/', '.']))
    }
}

/// All files that Git tracks or would add.
fn files() -> Vec<File> {
    let top = Path::new(env!("CARGO_MANIFEST_DIR"));
    // In a container, the clone can belong to another user. Git refuses to read it without this setting.
    let listed = Command::new("git")
        .args(["-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others", "--exclude-standard"])
        .current_dir(top)
        .output()
        .expect("git is installed");
    assert!(listed.status.success(), "{listed:?}");
    let paths = String::from_utf8(listed.stdout).unwrap();
    let files: Vec<_> = paths
        .split_terminator('\0')
        // Deleted files are listed until the deletion is committed.
        .filter_map(|path| fs::read(top.join(path)).ok().map(|bytes| File::new(path, &String::from_utf8_lossy(&bytes))))
        .collect();
    assert!(files.iter().any(|file| file.path == "src/lib.rs"), "no files found");
    files
}

/// Applies a rule to the files that `applies_to` selects, and panics with all violations.
fn check(applies_to: impl Fn(&File) -> bool, rule: impl Fn(&File) -> Vec<String>) {
    let violations: Vec<_> = files()
        .iter()
        .filter(|file| applies_to(file))
        .flat_map(|file| rule(file).into_iter().map(|violation| format!("{}: {violation}", file.path)))
        .collect();
    assert!(violations.is_empty(), "\n{}\n", violations.join("\n"));
}

fn is_source(file: &File) -> bool {
    file.source_path().is_some_and(|path| path.ends_with(".rs"))
}

/// A violation for each line of code that `is_wrong` selects, with advice.
fn lines(file: &File, advice: &str, is_wrong: impl Fn(&str) -> bool) -> Vec<String> {
    let wrong = file.code().filter(|(_, line)| is_wrong(line));
    wrong.map(|(n, line)| format!("line {n}: {advice}: {}", line.trim())).collect()
}

/// Whether the line contains the word or phrase, not as part of a longer word.
fn has_word(line: &str, word: &str) -> bool {
    let in_word = |c: char| c.is_alphanumeric() || c == '_';
    line.match_indices(word)
        .any(|(at, _)| !line[..at].ends_with(in_word) && !line[at + word.len()..].starts_with(in_word))
}

// The rules are pure: they have no runtime, client or clock.

/// The modules of `core` that are not rules. All others must be pure.
const NOT_RULES: [&str; 9] =
    ["failures", "flow", "messaging", "observe", "process", "security", "store", "testing", "webhook"];

fn is_rule(file: &File) -> bool {
    is_source(file) && file.path.starts_with("crates/core/") && !NOT_RULES.iter().any(|module| file.is_in(module))
}

fn impure(file: &File) -> Vec<String> {
    const IMPURE: [&str; 7] = ["tokio", "redis", "reqwest", "lapin", "axum", "Instant", "SystemTime"];
    lines(file, "a rule has no runtime, client or clock", |line| IMPURE.iter().any(|word| has_word(line, word)))
}

#[test]
fn the_rules_are_pure() {
    check(is_rule, impure);
}

#[test]
fn impurity_is_found() {
    let wrong = ["use tokio::sync::Mutex;", "use std::time::{Duration, Instant};", "fn f(c: redis::Client) {}"];
    for text in wrong {
        assert_eq!(impure(&File::new("src/a.rs", text)).len(), 1, "{text}");
    }
    let right = "//! Not redis.\nuse std::time::Duration;\nlet redistribute = 1; // not tokio";
    assert!(impure(&File::new("src/a.rs", right)).is_empty());
}

// The compiler reports no unused text, because the catalogue is public to other crates.

/// The texts that a file of the catalogue declares, and whose names `users` never reads as a field.
fn unused_texts(file: &File, users: &str) -> Vec<String> {
    let in_word = |c: char| c.is_alphanumeric() || c == '_';
    let fields: HashSet<_> = users.split('.').skip(1).filter_map(|rest| rest.split(|c| !in_word(c)).next()).collect();
    let declarations = file.code().skip_while(|(_, line)| *line != "texts! {").take_while(|(_, line)| *line != "}");
    let mut unused = Vec::new();
    for (n, line) in declarations {
        let name =
            line.strip_prefix("        ").and_then(|line| line.split(|c| !in_word(c)).next()).unwrap_or_default();
        if !name.is_empty() && !fields.contains(name) {
            unused.push(format!("line {n}: nothing shows the text {name}"));
        }
    }
    unused
}

#[test]
fn every_text_is_shown() {
    const USERS: [&str; 3] = ["crates/console/", "crates/notify/", "crates/texts/"];
    let users = files().into_iter().filter(|file| USERS.iter().any(|user| file.path.starts_with(user)));
    let users: String = users.map(|file| file.text).collect();
    check(|file| file.path.starts_with("crates/texts/"), |file| unused_texts(file, &users));
}

#[test]
fn an_unused_text_is_found() {
    let text = "texts! {\n    Page {\n        title { en: A, es: B }\n        hint(n: u8) {\n            en: A,\n}";
    let unused = |users| unused_texts(&File::new("crates/texts/src/a.rs", text), users).len();
    assert_eq!(["page.title (page.hint)(1)", "page.title page.hints", "title hint"].map(unused), [0, 1, 2]);
}

// lapin is compiled without its own TLS, so its functions that connect do not encrypt, even for `amqps`.

fn connects_without_tls(file: &File) -> Vec<String> {
    const WITHOUT_TLS: [&str; 3] = ["Connection::connect", "ConnectionBuilder", "DefaultConnectionBuilder"];
    let uses_lapin = file.code().any(|(_, line)| has_word(line, "lapin"));
    lines(file, "use recadero_amqp::connect", |line| {
        uses_lapin && (WITHOUT_TLS.iter().any(|name| has_word(line, name)) || line.contains("Connection::connect_"))
    })
}

#[test]
fn connections_to_rabbitmq_use_our_tls() {
    check(is_source, connects_without_tls);
}

#[test]
fn a_connection_without_our_tls_is_found() {
    let violations = |call: &str| connects_without_tls(&File::new("src/a.rs", &format!("use lapin::*;\n{call}"))).len();
    assert_eq!(["Connection::connect(url)", "Connection::connect_uri(uri)"].map(violations), [1, 1]);
    assert_eq!(violations("Connection::connector(uri)"), 0);
}

// Log lines contain words, not Rust's debug form.

fn logs_debug_form(file: &File) -> Vec<String> {
    let is_debug_field = |line: &str| {
        let mut fields = line.split(['(', ',']).skip(1).filter_map(|field| field.trim_start().strip_prefix('?'));
        line.contains(" = ?") || fields.any(|name| name.starts_with(|c: char| c.is_ascii_lowercase()))
    };
    lines(file, "log a text, for example with `%` or `as_str()`", is_debug_field)
}

#[test]
fn log_lines_contain_words() {
    check(is_source, logs_debug_form);
}

#[test]
fn a_log_field_in_debug_form_is_found() {
    for text in ["info!(roles = ?settings.roles, \"started\");", "warn!(?error, \"failed\");", "    info!(a, ?b);"] {
        assert_eq!(logs_debug_form(&File::new("src/a.rs", text)).len(), 1, "{text}");
    }
    let right = "info!(%error, roles = settings.roles.name(), \"started\");\nlet x = f(a)?;\nlet y = g(b?, c)?;";
    assert!(logs_debug_form(&File::new("src/a.rs", right)).is_empty());
}

// An import says where its item is. Only the facade has the name that the library gives to the rules.

fn imports_through_alias(file: &File) -> Vec<String> {
    lines(file, "import it from its room in recadero_core", |line| line.contains(concat!("decide", "::")))
}

#[test]
fn rules_are_imported_from_their_rooms() {
    check(is_source, imports_through_alias);
}

#[test]
fn an_import_through_the_alias_is_found() {
    let text = concat!("use recadero::decide", "::ids;\nuse recadero_core::ids;");
    assert_eq!(imports_through_alias(&File::new("src/a.rs", text)).len(), 1);
}

// Every module has documentation, except those named `tests`.

fn undocumented(file: &File) -> Vec<String> {
    let right = file.text.starts_with("//!") || file.path.ends_with("/tests.rs");
    if right { vec![] } else { vec!["begin with //!: the purpose, the reasons, and rejected alternatives".into()] }
}

#[test]
fn modules_are_documented() {
    check(is_source, undocumented);
}

#[test]
fn an_undocumented_module_is_found() {
    assert_eq!(undocumented(&File::new("src/a.rs", "use std::fmt;\n//! Late.")).len(), 1);
    assert!(undocumented(&File::new("src/a.rs", "//! Why.\nuse std::fmt;")).is_empty());
}

// The header of a Lua script describes its purpose, input and output. `--@keys` lines describe keys without a number.

fn undocumented_lua(file: &File) -> Vec<String> {
    let mut violations = Vec::new();
    let header: Vec<_> = file.text.lines().take_while(|line| line.starts_with("--")).collect();
    if header.first().is_none_or(|line| line.trim_matches(['-', ' ']).is_empty()) {
        violations.push("describe its purpose in the first line".into());
    }
    for (n, line) in file.text.lines().enumerate().filter(|(_, line)| reads_numbered_input(line)) {
        violations.push(format!("line {}: declare the argument in scripts.rs: {}", n + 1, line.trim()));
    }
    for (n, line) in file.text.lines().enumerate().filter(|(_, line)| unpacks_whole_list(line)) {
        violations.push(format!("line {}: unpack a list in chunks: {}", n + 1, line.trim()));
    }
    violations
}

/// Whether a line of Lua reads a key or an argument by its number, as in `ARGV[4]`.
fn reads_numbered_input(line: &str) -> bool {
    let line_of_code = line.split("--").next().unwrap_or_default();
    let mut indexes = ["KEYS[", "ARGV["].into_iter().flat_map(|start| line_of_code.split(start).skip(1));
    indexes.any(|index| index.starts_with(|first: char| first.is_ascii_digit()))
}

/// Whether a line unpacks a list other than in chunks or with constant bounds. Lua's stack overflows at 8,000 elements.
fn unpacks_whole_list(line: &str) -> bool {
    let line_of_code = line.split("--").next().unwrap_or_default();
    line_of_code.split_inclusive("unpack(").zip(line_of_code.split("unpack(").skip(1)).any(|(before, arguments)| {
        let is_list = !before.ends_with(".unpack(");
        let arguments = arguments.split(')').next().unwrap_or_default();
        let bounds: Vec<_> = arguments.split(", ").skip(1).collect();
        let is_constant = |bound: &&str| bound.bytes().all(|byte| matches!(byte, b'A'..=b'Z' | b'0'..=b'9' | b'_'));
        let is_chunk = bounds == ["first", "last"] || bounds == ["from", "to"];
        is_list && !is_chunk && !(bounds.len() == 2 && bounds.iter().all(is_constant))
    })
}

#[test]
fn lua_scripts_say_their_purpose_and_name_their_input() {
    check(|file| file.path.ends_with(".lua"), undocumented_lua);
}

#[test]
fn an_undocumented_lua_script_is_found() {
    const RIGHT: &str = "-- Does.\n--\n--@include a\nlocal b = args.one\n";
    let violations = |text: &str| undocumented_lua(&File::new("src/store/redis/lua/a.lua", text)).len();
    assert_eq!(violations(RIGHT), 0);
    assert_eq!(violations(&format!("{RIGHT}return KEYS[lane_at] -- not ARGV[2]")), 0);
    assert_eq!(violations(&format!("{RIGHT}return redis.call('GET', KEYS[2])")), 1);
    assert_eq!(violations("local a = ARGV[1]"), 2);
    for whole in
        ["unpack(list)", "unpack(ARGV, 1, #ARGV)", "f(unpack(e, A, B), unpack(call('LRANGE', list, first, last)))"]
    {
        assert_eq!(violations(&format!("{RIGHT}call('RPUSH', key, {whole})")), 1, "{whole}");
    }
    for part in [
        "struct.unpack(LANE, text)",
        "unpack(e, STATE, SLOWEST)",
        "unpack(KEYS, 1, N)",
        "unpack(list, first, last)",
        "unpack(list, from, to)",
    ] {
        assert_eq!(violations(&format!("{RIGHT}call('RPUSH', key, {part})")), 0, "{part}");
    }
}

// Only one function decides which characters are invisible.

fn lists_invisible_characters(file: &File) -> Vec<String> {
    const ESCAPES: [&str; 6] = ["\\u{61c}", "\\u{200e}", "\\u{200f}", "\\u{202", "\\u{206", "\\u{feff}"];
    let names = |line: &str| ESCAPES.iter().any(|escape| line.to_ascii_lowercase().contains(escape));
    let code = file.code().take_while(|(_, line)| !line.starts_with("mod tests"));
    code.filter(|(_, line)| names(line)).map(|(n, _)| format!("line {n}: use parsing::text::is_invisible")).collect()
}

#[test]
fn invisible_characters_are_listed_once() {
    let is_code = |file: &File| is_source(file) && !file.path.ends_with("/tests.rs");
    check(|file| is_code(file) && !file.is_in("parsing/text"), lists_invisible_characters);
}

#[test]
fn a_second_list_of_invisible_characters_is_found() {
    let violations = |text: &str| lists_invisible_characters(&File::new("src/a.rs", text)).len();
    assert_eq!(violations("matches!(c, '\\u{202A}'..='\\u{202e}')\nc == '\\u{200e}'"), 2);
    assert_eq!(violations("c == '\\u{2014}'\nmod tests {\n'\\u{202e}'"), 0);
}

// No file refers to the machine on which it was written.

fn refers_to_a_machine(file: &File) -> Vec<String> {
    // Each string is in two parts, because the rule also applies to this file.
    const PLACES: [&str; 5] = [
        concat!("/wo", "rk/"),
        concat!("../sha", "red"),
        concat!("/ro", "ot/"),
        concat!("index.crates", ".io"),
        concat!("static.crates", ".io"),
    ];
    let mut violations: Vec<_> =
        PLACES.iter().filter(|place| file.text.contains(*place)).map(|place| format!("refers to {place}")).collect();
    if file.path == "Cargo.lock" {
        let public = "source = \"registry+https://github.com/rust-lang/crates.io-index\"";
        let others = file.text.lines().filter(|line| line.starts_with("source = ") && *line != public);
        violations.extend(others.map(|line| format!("not from the public registry: {line}")));
    }
    violations
}

#[test]
fn no_file_refers_to_a_machine() {
    check(|_| true, refers_to_a_machine);
}

#[test]
fn a_reference_to_a_machine_is_found() {
    assert_eq!(refers_to_a_machine(&File::new("a.md", concat!("see /wo", "rk/main"))).len(), 1);
    assert_eq!(refers_to_a_machine(&File::new("Cargo.lock", "source = \"registry+https://mirror.example\"")).len(), 1);
    assert!(refers_to_a_machine(&File::new("a.md", "a network/worker, shared")).is_empty());
}

// The tests that documents name exist.

/// The names in a text's code that are long enough to be a test's: their last part, without a final `*`.
fn long_names(text: &str) -> impl Iterator<Item = &str> {
    const LENGTH_MIN: usize = 25;
    let codes = text.split('`').skip(1).step_by(2).map(|code| code.rsplit("::").next().unwrap_or(code));
    let is_name = |name: &&str| name.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_');
    codes.map(|name| name.trim_end_matches('*')).filter(is_name).filter(|name| name.len() >= LENGTH_MIN)
}

#[test]
fn tests_named_in_the_architecture_exist() {
    let files = files();
    let is_document = |file: &&File| file.path == "ARCHITECTURE.md";
    let exists = |name: &str| files.iter().any(|file| file.path.ends_with(".rs") && file.text.contains(name));
    let named: Vec<_> = files.iter().filter(is_document).flat_map(|file| long_names(&file.text)).collect();
    let missing: Vec<_> = named.iter().filter(|name| !exists(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
    assert!(!named.is_empty(), "the names are not found any more");
}

#[test]
fn long_names_are_found() {
    let text =
        "| `a::b::a_test_with_a_long_name_of_words` | `an_even_longer_beginning_of_names_*` | `RECADERO_URL` `a b` |";
    assert_eq!(
        long_names(text).collect::<Vec<_>>(),
        ["a_test_with_a_long_name_of_words", "an_even_longer_beginning_of_names_"]
    );
}

// Every `select!` is `biased`. Others choose a branch at random, and the simulation could not replay a history.

fn unbiased(file: &File) -> Vec<String> {
    let code: String = file.code().flat_map(|(_, line)| [line, "\n"]).collect();
    let selects = code.match_indices("select!").map(|(at, _)| (at, &code[at..]));
    selects
        .filter(|(_, text)| !text.split_once('{').is_some_and(|(_, body)| body.trim_start().starts_with("biased;")))
        .map(|(at, _)| format!("line {}: select! without biased;", code[..at].lines().count()))
        .collect()
}

#[test]
fn every_select_is_biased() {
    check(is_source, unbiased);
}

#[test]
fn an_unbiased_select_is_found() {
    let wrong = "a\ntokio::select! { biased; _ = b => {} }\ntokio::select! {\n    _ = b => {}\n}";
    assert_eq!(unbiased(&File::new("src/a.rs", wrong)), ["line 3: select! without biased;"]);
    let right = "// Not a select!\ntokio::select! {\n    // Why.\n    biased;\n    _ = b => {}\n}";
    assert!(unbiased(&File::new("src/a.rs", right)).is_empty());
}

// No `if let` guards: they are newer than the Rust in deploy/Dockerfile, so the image could not be built.

fn guards_with_if_let(file: &File) -> Vec<String> {
    lines(file, "match on a tuple instead", |line| {
        let (pattern, guard) = line.split_once(" if let ").unwrap_or_default();
        guard.contains("=>") && pattern.ends_with(|c: char| c.is_alphanumeric() || "_)}]".contains(c))
    })
}

#[test]
fn the_compiler_of_the_image_knows_all_syntax() {
    check(is_source, guards_with_if_let);
}

#[test]
fn a_guard_with_if_let_is_found() {
    let wrong =
        "match a {\n    B(_) if let Some(c) = d => c,\n    B(c) if c => if let Some(c) = d { c } else { e },\n}";
    assert_eq!(guards_with_if_let(&File::new("src/a.rs", wrong)).len(), 1);
}
