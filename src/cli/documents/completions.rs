//! `recadero completions`: prints a completion script.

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
    let mut script = Vec::new();
    generate(options.shell, &mut crate::cli::Cli::command(), "recadero", &mut script);
    let mut script = String::from_utf8(script)?;
    if options.shell == Shell::Bash {
        // Shortens the indentation, which is almost half of the script. The script can then be passed to a shell in an
        // argument or an environment variable, which Linux limits to 128 KiB.
        script = script.replace("    ", " ");
    }
    crate::cli::output::print(&script)
}
