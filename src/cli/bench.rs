//! `recadero bench`: runs the separate program `recadero-bench`, which is installed next to this one.
//!
//! It is a separate program because only people who measure an installation need it.
//!
//! With `RECADERO_ARCHIVE_URL`, it archives under a prefix of its own, and deletes those files afterwards.

use std::env;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::anyhow;

const PROGRAM: &str = "recadero-bench";

/// Measure this installation end to end
///
/// Runs `recadero-bench`, which is installed with `recadero`. `recadero bench --help` lists its options.
#[derive(clap::Args, Clone)]
#[command(disable_help_flag = true)]
pub struct Options {
    /// Options of `recadero-bench`
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    arguments: Vec<OsString>,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    crate::config::environment::check()?;
    let sibling = env::current_exe()?.with_file_name(PROGRAM);
    let program = if sibling.exists() { sibling } else { PROGRAM.into() };
    let error = Command::new(program).args(options.arguments).exec();
    Err(anyhow!("cannot start {PROGRAM}: {error}; install it beside recadero (`cargo install --path .` installs both)"))
}
