//! Times and colours in the output of commands. Files and pipes get neither.

use std::io::IsTerminal;

/// Whether the output has times and colours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Style {
    /// For people at a terminal.
    Terminal,
    /// For files and pipes.
    Plain,
}

/// The colour of a text, or another way to set it off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub enum Colour {
    Bold = 1,
    Dim = 2,
    Red = 31,
    Green = 32,
}

impl Style {
    /// The style for standard output.
    pub fn of_stdout() -> Self {
        if std::io::stdout().is_terminal() { Self::Terminal } else { Self::Plain }
    }

    /// Colours a text.
    pub fn paint(self, colour: Colour, text: &str) -> String {
        match self {
            Self::Terminal => format!("\x1b[{}m{text}\x1b[0m", colour as u8),
            Self::Plain => text.to_owned(),
        }
    }

    /// The time of day in an RFC 3339 time in UTC, for the start of a line.
    pub fn time_of_day(self, rfc3339: &str) -> String {
        let time = rfc3339.split(['T', '.']).nth(1).unwrap_or_default();
        match self {
            Self::Terminal => self.paint(Colour::Dim, &format!("{time}Z  ")),
            Self::Plain => String::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_terminal_gets_times_and_colours() {
        let of = |style: Style| (style.time_of_day("2026-01-31T08:05:07.123Z"), style.paint(Colour::Red, "wrong"));
        assert_eq!(of(Style::Terminal), ("\x1b[2m08:05:07Z  \x1b[0m".to_owned(), "\x1b[31mwrong\x1b[0m".to_owned()));
        assert_eq!(of(Style::Plain), (String::new(), "wrong".to_owned()));
    }
}
