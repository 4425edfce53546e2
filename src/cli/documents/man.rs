//! `recadero man`: prints manual pages, generated from the help texts.

use clap::CommandFactory;
use clap_mangen::Man;

use crate::config::ConfigError;

/// Print a manual page in troff format
#[derive(clap::Args, Clone)]
pub struct Options {
    /// The command to describe, such as `endpoints apply`; without it, the page lists all commands
    command: Vec<String>,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let mut page = crate::cli::Cli::command();
    // Sets the display names of the subcommands and passes global settings on to them.
    page.build();
    for name in options.command {
        let command = page.find_subcommand(&name).cloned();
        page = command.ok_or_else(|| ConfigError { option: name, problem: "no such command".to_owned() })?;
    }
    let name = page.get_display_name().unwrap_or(page.get_name()).to_owned();
    page = page.name(name).version(env!("CARGO_PKG_VERSION"));
    let mut text = Vec::new();
    Man::new(page).render(&mut text)?;
    crate::cli::output::print(&String::from_utf8(text)?)
}
