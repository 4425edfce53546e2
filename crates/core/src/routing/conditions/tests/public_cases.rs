//! Runs the test cases of EventBridge's implementations. They are not ours to distribute, so they come from a file.
//!
//! To compare with the cases of event-ruler, LocalStack or moto:
//!
//! ```sh
//! RECADERO_TEST_PATTERN_CASES=cases.json cargo test --package recadero-core -- --ignored public_cases
//! ```

use serde::Deserialize;
use serde_json::Value;

use crate::json;
use crate::routing::conditions::{Content, Pattern, PatternJson};

#[derive(Deserialize)]
struct File {
    cases: Vec<Case>,
}

#[derive(Deserialize)]
struct Case {
    name: String,
    /// JSON.
    pattern: String,
    /// JSON. Without it, the case only says whether the pattern is valid.
    event: Option<String>,
    /// `true`, `false` or `"invalid"`.
    expected: Value,
}

/// In this case of event-ruler, a path inside `$or` replaces the same path outside.
const OVERRIDE: &str = "JsonRuleCompilerTest.testWithRuleOverride";

#[test]
#[ignore = "needs a file of cases in RECADERO_TEST_PATTERN_CASES"]
fn patterns_match_as_at_eventbridge() {
    let path = std::env::var("RECADERO_TEST_PATTERN_CASES").expect("the path of the cases");
    let File { cases } = serde_json::from_slice(&std::fs::read(path).expect("a file")).expect("cases");
    let (mut compared, mut different) = (0, Vec::new());
    for case in &cases {
        let pattern = PatternJson::parse(&case.pattern).ok().and_then(|json| Pattern::parse(json.as_str()).ok());
        match (pattern.filter(|pattern| pattern.check().is_ok()), case.expected.as_bool(), &case.event) {
            (None, Some(_), _) => different.push(format!("{}: refused: {}", case.name, case.pattern)),
            // The reference says which patterns are accepted although EventBridge refuses them.
            (Some(_), None, _) => {}
            (Some(pattern), Some(expected), Some(event)) => match json::compact(event.as_bytes()) {
                Ok(event) if pattern.matches(&Content::new(event.as_str())) == expected => compared += 1,
                Ok(_) if case.name == OVERRIDE => {}
                Ok(_) => different.push(format!("{}: not {expected}: {} {event}", case.name, case.pattern)),
                Err(error) => different.push(format!("{}: the intake rejects the event: {error}", case.name)),
            },
            (None, None, _) | (Some(_), Some(_), None) => compared += 1,
        }
    }
    assert!(compared > 0 && different.is_empty(), "{}", different.join("\n"));
}
