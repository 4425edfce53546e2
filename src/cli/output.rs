//! Tables for people and lines of JSON for programs, made of the API's responses.
//!
//! Receivers and customers have written some of the text, so none of it reaches a terminal with its control characters.

use std::io::IsTerminal;

use anyhow::bail;
use recadero_core::parsing::text::{escape_invisible, one_line};
use serde_json::Value;

use super::client::Record;
use crate::command::UsageError;

/// The maximum length of a cell. The longest URL of an endpoint fits.
const CELL_CHARS_MAX: usize = 2048;

/// The maximum length of a receiver's response in a table.
const EXCERPT_CHARS_MAX: usize = 100;

/// Prints a text. A reader that has seen enough, such as `head`, is not an error.
pub fn print(text: &str) -> anyhow::Result<()> {
    Ok(crate::printing::try_stdout(text)?)
}

/// Fails unless a person agrees.
pub fn confirm(question: &str) -> anyhow::Result<()> {
    require_terminal()?;
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    if !["y", "yes"].contains(&answer.trim().to_lowercase().as_str()) {
        bail!("nothing was changed");
    }
    Ok(())
}

/// Fails if nobody can be asked.
pub fn require_terminal() -> anyhow::Result<()> {
    if !std::io::stdin().is_terminal() {
        let problem = "is missing, and there is no terminal to ask on; nothing was changed".to_owned();
        bail!(UsageError { option: "yes", problem });
    }
    Ok(())
}

/// A line of JSON for each record.
pub fn json_lines<'a>(records: impl IntoIterator<Item = &'a Record>) -> String {
    records.into_iter().map(|record| record.json_line() + "\n").collect()
}

/// Aligns the cells of rows below their headings.
pub fn table<const N: usize>(headings: [&str; N], rows: impl IntoIterator<Item = [String; N]>) -> String {
    aligned(std::iter::once(headings.map(str::to_owned)).chain(rows))
}

/// Aligns names and their values. Those without a value are left out.
pub fn fields<const N: usize>(fields: [(&str, String); N]) -> String {
    aligned(fields.into_iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| [name.to_owned(), value]))
}

/// The table of attempts.
pub fn attempts(attempts: &[Value]) -> String {
    let row = |attempt: &Value| {
        let [at, event, number, outcome] = ["at", "event_id", "attempt", "outcome"].map(|name| text(&attempt[name]));
        let detail = one_line(&first_of(attempt, "detail", "response_excerpt"), EXCERPT_CHARS_MAX);
        [at, event, number, outcome, first_of(attempt, "status", "reason"), text(&attempt["duration_ms"]), detail]
    };
    table(["AT", "EVENT", "ATTEMPT", "OUTCOME", "RESULT", "MS", "DETAIL"], attempts.iter().map(row))
}

/// Warns of the gaps of the archive that a response names.
pub fn warn_of_gaps(response: &Record) {
    for gap in response.value("gaps").as_array().into_iter().flatten() {
        eprintln!("warning: the archive may lack events from {} to {}", text(&gap["since"]), text(&gap["until"]));
    }
}

/// A text as one line without control sequences, which a terminal would execute.
pub fn printable(text: &str) -> String {
    escape_invisible(&text.replace(char::is_control, " ")).into_owned()
}

/// A value for people. Null is empty.
pub fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}

/// One field of an object, or another one if it is null.
pub fn first_of(object: &Value, name: &str, otherwise: &str) -> String {
    text(&object[if object[name].is_null() { otherwise } else { name }])
}

/// A number with its noun, such as `1 event`.
pub fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

fn aligned<const N: usize>(rows: impl Iterator<Item = [String; N]>) -> String {
    let printable = |cell: String| if cell.is_empty() { "-".to_owned() } else { one_line(&cell, CELL_CHARS_MAX) };
    let rows: Vec<_> = rows.map(|row| row.map(printable)).collect();
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: [usize; N] = std::array::from_fn(width);
    let mut text = String::new();
    for row in &rows {
        let line: String = row.iter().zip(widths).map(|(cell, width)| format!("{cell:width$}  ")).collect();
        text += line.trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_aligned_and_has_no_control_characters() {
        let rows = [["añadir", "a\x1b[31m\nb"], ["", "c"]].map(|row| row.map(str::to_owned));
        assert_eq!(table(["ID", "TEXT"], rows), "ID      TEXT\nañadir  a [31m b\n-       c\n");
    }
}
