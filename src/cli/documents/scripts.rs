//! `recadero scripts`: prints the Lua scripts as Redis runs them.

use anyhow::Context as _;
use recadero_redis::scripts;

const EXAMPLES: &str = "\
Examples:
  recadero scripts                       List the scripts with their hashes
  recadero scripts 3b9f2c | sed -n 12p   Show the line of the error `script: 3b9f2c…, on @user_script:12`";

/// Print the Lua scripts as Redis runs them
///
/// An error of Redis names the hash of a script and a line of its final text, with everything that the script includes.
#[derive(clap::Args, Clone)]
#[command(after_help = EXAMPLES)]
pub struct Options {
    /// The name of a script, or the beginning of its hash. Without it, all scripts are listed
    script: Option<String>,
}

pub fn run(options: Options) -> anyhow::Result<()> {
    let text = match options.script {
        None => scripts().map(|(name, script)| format!("{} {name}\n", script.hash)).collect(),
        Some(wanted) => {
            let mut found = scripts().filter(|(name, script)| *name == wanted || script.hash.starts_with(&wanted));
            let (_, script) = found.next().filter(|_| found.next().is_none()).with_context(|| {
                format!("{wanted:?} does not identify one script of this release; `recadero scripts` lists them")
            })?;
            script.text.clone()
        }
    };
    crate::cli::output::print(&text)
}
