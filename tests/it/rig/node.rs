//! The Node packages of the tests: an AMQP client for the examples, and the official AsyncAPI parser.

use std::process::{Command, Stdio};

/// The directory with the packages, for `NODE_PATH`. `tests/node.sh` creates it in the target directory.
pub fn packages() -> String {
    super::guard::require_servers();
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/node.sh");
    let result = Command::new("sh").arg(script).stderr(Stdio::inherit()).output().unwrap();
    assert!(result.status.success(), "tests/node.sh failed: {}", result.status);
    String::from_utf8(result.stdout).unwrap().trim().to_owned()
}
