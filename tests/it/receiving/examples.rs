//! The examples in the guides: publishers, receivers and command lines, run with a real service.

mod api;
mod publishers;
mod receivers;
mod snippets;

use std::path::{Path, PathBuf};
use std::process::Command;

/// The path of a file in `docs/examples`.
fn example(name: &str) -> String {
    format!("{}/docs/examples/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Cargo's target directory.
fn target() -> PathBuf {
    let binary = Path::new(env!("CARGO_BIN_EXE_recadero"));
    binary.ancestors().nth(2).expect("target/debug/recadero").to_owned()
}

/// Builds an example in Rust. Returns its binary.
fn build_rust_example(name: &str) -> PathBuf {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--locked", "--features", "testing", "--example", name]);
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    // Variables that Cargo has set for this test would cause the build script of ring to run again.
    let set_by_cargo = |name: &str| ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|start| name.starts_with(start));
    for (name, _) in std::env::vars().filter(|(name, _)| set_by_cargo(name)) {
        cargo.env_remove(name);
    }
    assert!(cargo.status().unwrap().success(), "{cargo:?}");
    target().join("debug/examples").join(name)
}

/// Builds a Go program. Returns its binary. `go run` is not used, because its child process would outlive the test.
fn build_go(source: &str, output: PathBuf) -> PathBuf {
    let mut go = Command::new("go");
    go.args(["build", "-o"]).arg(&output).arg(source);
    go.env("GOCACHE", target().join("go")).env("GOPATH", output.with_extension("path")).env("GO111MODULE", "off");
    assert!(go.status().unwrap().success(), "{go:?}");
    output
}
