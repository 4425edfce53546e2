//! Commands that users copy into a POSIX shell.

/// A text as one word of a command.
pub fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', r"'\''"))
}
