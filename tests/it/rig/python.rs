//! The Python environment of the tests, with the packages of the SMTP server, the examples and the API validators.

use std::path::PathBuf;
use std::process::{Command, Stdio};

use tokio::sync::OnceCell;

/// The interpreter of the virtual environment. `tests/python.sh` creates it in the target directory.
pub async fn python() -> PathBuf {
    super::guard::require_servers();
    static PYTHON: OnceCell<PathBuf> = OnceCell::const_new();
    PYTHON.get_or_init(|| async { tokio::task::spawn_blocking(install).await.unwrap() }).await.clone()
}

fn install() -> PathBuf {
    let mut command = Command::new("sh");
    command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/python.sh")).stderr(Stdio::inherit());
    let result = command.output().unwrap();
    assert!(result.status.success(), "tests/python.sh failed: {}", result.status);
    PathBuf::from(String::from_utf8(result.stdout).unwrap().trim())
}
