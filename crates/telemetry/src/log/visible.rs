//! Escapes invisible characters in log lines, which can contain text from publishers and receivers.

use std::io::{self, Write};

use recadero_core::parsing::text::escape_invisible;

/// Replaces invisible characters with JSON escapes. In JSON lines, this does not change the values.
pub(super) struct EscapeInvisible<W>(pub W);

impl<W: Write> Write for EscapeInvisible<W> {
    /// Writes a whole line. The subscriber calls this once per line.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        match std::str::from_utf8(line) {
            Ok(text) => self.0.write_all(escape_invisible(text).as_bytes())?,
            Err(_) => self.0.write_all(line)?,
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}
