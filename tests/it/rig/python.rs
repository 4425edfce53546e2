//! The Python environments of the tests. `tests/python.sh` creates them in the target directory.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use tokio::sync::OnceCell;

/// The interpreter with the packages of the examples and the API validators.
pub async fn python() -> PathBuf {
    static PYTHON: OnceCell<PathBuf> = OnceCell::const_new();
    PYTHON.get_or_init(|| python_with("tests/python.txt", "python")).await.clone()
}

/// The interpreter of the environment `name`, which has the packages of a file.
pub async fn python_with(requirements: &str, name: &str) -> PathBuf {
    super::guard::require_servers();
    let mut command = Command::new("sh");
    command
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/python.sh"))
        .args([requirements, name])
        .stderr(Stdio::inherit());
    let result = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(result.status.success(), "tests/python.sh failed: {}", result.status);
    PathBuf::from(String::from_utf8(result.stdout).unwrap().trim())
}
