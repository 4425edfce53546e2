//! Rules for language: the code uses the names of docs/glossary.md, and documents and comments are in plain English.

use super::{File, check, has_word, is_source, lines};

// Things have the names that docs/glossary.md gives them.

/// Names that the code no longer uses, and their replacements.
const OLD_NAMES: [(&str, &str); 44] = [
    ("AtEndpoint", "EndpointPath"),
    ("AtEvent", "EventPath"),
    ("AttemptStep", "AttemptAttributes"),
    ("Barred", "Quarantine"),
    ("Begun", "StartedSpan"),
    ("Burden", "EvictionCandidate"),
    ("Courier", "NotificationChannel"),
    ("Ear", "Inspector"),
    ("Forged", "VerificationError"),
    ("Given", "RawOptions"),
    ("Granted", "PreLease"),
    ("Heard", "InspectedIo"),
    ("InWorkspace", "WorkspacePath"),
    ("LAYOUTS_MAX", "LANE_GENERATIONS_MAX"),
    ("Letter", "EmailBody"),
    ("Mailer", "EmailChannel"),
    ("Meanwhile", "PendingWake"),
    ("Moment", "Timestamp"),
    ("NotARelay", "SmtpUrlError"),
    ("Offer", "ReservedPermits"),
    ("OnceName", "EphemeralKey"),
    ("OwnHeaders", "CustomHeaders"),
    ("Places", "Permits"),
    ("Posted", "FormData"),
    ("Pressure", "MemoryPressure"),
    ("Rejects", "RejectedMessages"),
    ("Relay", "SmtpRelay"),
    ("Relieved", "Evicted"),
    ("Seats", "PoolPermits"),
    ("Signals", "Telemetry"),
    ("Standing", "IntakeHealth"),
    ("Swept", "MaintenanceStep"),
    ("Taken", "AppendOutcome"),
    ("Tap", "Sink"),
    ("Tools", "Components"),
    ("Tries", "AuthRateLimiter"),
    ("Unpaired", "LoneSurrogate"),
    ("Visit", "RequestContext"),
    ("Want", "ClaimRequest"),
    ("barred", "quarantined"),
    ("burden", "candidate"),
    ("burdens", "eviction_candidates"),
    ("couriers", "channels"),
    ("entitle", "includes_webhooks"),
];

fn old_names(file: &File) -> Vec<String> {
    let violations =
        OLD_NAMES.iter().flat_map(|(old, new)| lines(file, &format!("use {new}"), |line| has_word(line, old)));
    violations.collect()
}

#[test]
fn the_code_uses_the_names_of_the_glossary() {
    check(is_source, old_names);
}

#[test]
fn an_old_name_is_found() {
    assert_eq!(old_names(&File::new("src/a.rs", "fn send(channel: &Courier) {}")).len(), 1);
    assert!(old_names(&File::new("src/a.rs", "// Not a Courier.\nstruct SpecialOffer;")).is_empty());
}

// Documents and comments are written in plain English.

/// Phrases that read like a translation, and what to write instead.
const OLD_PHRASES: [(&str, &str); 19] = [
    ("all are told", "all are notified"),
    ("anew", "again"),
    ("as good as none", "treated as unset"),
    ("asks nobody", "needs no other service"),
    ("at hand", "available"),
    ("by itself", "automatically, or alone"),
    ("go on", "continue"),
    ("goes on", "continues"),
    ("hold up nobody", "do not delay others"),
    ("holds up nobody", "does not delay others"),
    ("in earnest", "real"),
    ("in vain", "without success"),
    ("meanwhile", "until then, or during"),
    ("of one's own", "its own"),
    ("said aloud", "explicit"),
    ("tells of", "reports"),
    ("to be had", "available"),
    ("what waits", "waiting events"),
    ("whoever", "name the person or program"),
];

/// The function that returns the prose in a line of this file, or `None` if such files are not checked.
fn prose_of(file: &File) -> Option<fn(&str) -> &str> {
    match file.path.rsplit_once('.')?.1 {
        "md" => Some(str::trim),
        "rs" => Some(rust_comment),
        "lua" => Some(lua_comment),
        "yaml" | "yml" => Some(yaml_comment),
        _ => None,
    }
}

fn lua_comment(line: &str) -> &str {
    line.split_once("--").map_or("", |(_, comment)| comment.trim())
}

fn yaml_comment(line: &str) -> &str {
    line.strip_prefix('#').or_else(|| Some(line.split_once(" #")?.1)).map_or("", str::trim)
}

/// The `//` of a URL does not begin a comment.
fn rust_comment(line: &str) -> &str {
    let slashes = line.match_indices("//").map(|(at, _)| at).find(|at| !line[..*at].ends_with(':'));
    slashes.map_or("", |at| line[at..].trim_start_matches(['/', '!']).trim())
}

fn old_phrases(file: &File) -> Vec<String> {
    let text: Vec<_> = file.text.lines().map(prose_of(file).unwrap()).map(str::to_lowercase).collect();
    let mut violations = Vec::new();
    for (n, line) in text.iter().enumerate() {
        // A phrase can continue on the next line.
        let next = text.get(n + 1).map_or("", String::as_str);
        let both = format!("{line} {next}");
        let phrases =
            OLD_PHRASES.iter().filter(|(old, _)| has_word(line, old) || has_word(&both, old) && !has_word(next, old));
        violations.extend(phrases.map(|(old, new)| format!("line {}: \"{old}\": write \"{new}\"", n + 1)));
    }
    violations
}

#[test]
fn documents_and_comments_are_in_plain_english() {
    check(|file| prose_of(file).is_some(), old_phrases);
}

#[test]
fn an_old_phrase_is_found() {
    let violations = |path: &str, text: &str| old_phrases(&File::new(path, text));
    assert_eq!(violations("a.md", "It is written\nanew."), ["line 2: \"anew\": write \"again\""]);
    assert_eq!(violations("src/a.rs", "/// Delivers what\n/// waits.\nfn f() {}").len(), 1);
    assert_eq!(violations("a.lua", "f() -- The others go on.").len(), 1);
    assert_eq!(violations("a.yaml", "# Meanwhile, it waits.\nurl: /a#anew").len(), 1);
    assert!(violations("a.md", "a renewal, `written_anew`").is_empty());
    assert!(violations("src/a.rs", "let url = \"https://anew.example\";").is_empty());
}

fn old_phrases_in_names(file: &File) -> Vec<String> {
    let phrases = OLD_PHRASES.iter().chain(&[("nobody", "others")]);
    let violations = phrases.flat_map(|(old, new)| {
        lines(file, &format!("\"{old}\": write \"{new}\""), |line| {
            let function = line.trim_start().trim_start_matches("async ").strip_prefix("fn ");
            function.is_some_and(|function| has_word(&function.replace('_', " "), old))
        })
    });
    violations.collect()
}

#[test]
fn the_names_of_tests_are_in_plain_english() {
    check(|file| file.path.ends_with(".rs"), old_phrases_in_names);
}

#[test]
fn an_old_phrase_in_a_name_is_found() {
    let violations = |text: &str| old_phrases_in_names(&File::new("tests/a.rs", text)).len();
    assert_eq!((violations("async fn it_is_written_anew() {"), violations("fn a_new_one() {")), (1, 0));
}

// Lines of Markdown are short.

const MARKDOWN_LINE_MAX: usize = 160;

/// Pages with tables that a program writes. Only their tables may have longer lines.
const GENERATED_TABLES: [(&str, &str); 2] = [
    ("docs/reliability.md", "tests/reliability writes the figures, and tests/zoo/run its table"),
    ("helm/recadero/README.md", "helm/values-table writes the table of values"),
];

fn is_markdown(file: &File) -> bool {
    file.path.ends_with(".md")
}

fn long_lines(file: &File) -> Vec<String> {
    let has_generated_tables = GENERATED_TABLES.iter().any(|(path, _)| *path == file.path);
    let lines = file.text.lines().enumerate().filter(|(_, line)| !(has_generated_tables && line.starts_with('|')));
    let lengths = lines.map(|(n, line)| (n + 1, line.chars().count()));
    let long = lengths.filter(|(_, length)| *length > MARKDOWN_LINE_MAX);
    long.map(|(n, length)| format!("line {n}: {length} characters, not {MARKDOWN_LINE_MAX} at most")).collect()
}

#[test]
fn lines_of_markdown_are_short() {
    check(is_markdown, long_lines);
}

#[test]
fn a_long_line_of_markdown_is_found() {
    let (line, row) = ("é".repeat(MARKDOWN_LINE_MAX + 1), "|".repeat(MARKDOWN_LINE_MAX + 1));
    assert_eq!(long_lines(&File::new("a.md", &row)).len(), 1);
    assert_eq!(long_lines(&File::new("docs/reliability.md", &line)).len(), 1);
    assert!(long_lines(&File::new("docs/reliability.md", &row)).is_empty());
    assert!(long_lines(&File::new("a.md", &"é".repeat(MARKDOWN_LINE_MAX))).is_empty());
}
