//! `recadero completions`: prints a completion script.

use std::io;

use clap::CommandFactory;
use clap_complete::{Shell, generate};

/// Print the completion script for a shell
#[derive(clap::Args, Clone)]
pub struct Options {
    /// The shell
    #[arg(ignore_case = true)]
    shell: Shell,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    generate(options.shell, &mut super::Cli::command(), "recadero", &mut io::stdout());
    Ok(())
}
