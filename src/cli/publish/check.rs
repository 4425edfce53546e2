//! `recadero publish --check`: finds values that change if a receiver parses the body and writes it again.

use anyhow::{Context, bail};
use recadero_core::json::{compact, find_changes};
use recadero_core::parsing::text::one_line;

use super::Options;
use super::source::Source;
use crate::cli::output::count;

/// The maximum number of changes that are printed for one event.
const CHANGES_MAX: usize = 10;
/// The maximum length of a printed change, in characters.
const CHANGE_CHARS_MAX: usize = 300;

/// Prints the changes of each event. Fails if there are any.
pub async fn check(options: &Options) -> anyhow::Result<()> {
    let mut source = Source::open(options).await?;
    let (mut checked, mut changed) = (0, 0);
    while let Some(event) = source.next().await? {
        checked += 1;
        let document = compact(&event.body).context("the event is not valid JSON")?;
        let changes = find_changes(&document);
        if changes.is_empty() {
            continue;
        }
        changed += 1;
        let line = source.line_number().map(|line| format!("line {line}, ")).unwrap_or_default();
        println!("{line}{} {}:", event.event_type, event.id);
        for change in changes.iter().take(CHANGES_MAX) {
            println!("  {}", one_line(&change.to_string(), CHANGE_CHARS_MAX));
        }
        if let Some(more @ 1..) = changes.len().checked_sub(CHANGES_MAX) {
            println!("  and {more} more");
        }
    }
    let checked = count(checked, "event");
    if changed > 0 {
        bail!("{changed} of {checked} would change if a receiver parses the body and writes it again");
    }
    println!("{checked} checked: none changes if a receiver parses the body and writes it again");
    Ok(())
}
