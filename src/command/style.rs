//! Times and colours in the output of commands. Files and pipes get neither, and `NO_COLOR` turns colours off.

use std::io::IsTerminal;

use anstream::{AutoStream, ColorChoice};
use anstyle::AnsiColor;

/// Whether the output has times and colours.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Style {
    pub has_times: bool,
    pub has_colours: bool,
}

/// The colour of a text, or another way to set it off.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Colour {
    Bold,
    Dim,
    Red,
    Green,
}

impl Style {
    /// The style for standard output.
    pub fn of_stdout() -> Self {
        let stdout = std::io::stdout();
        Self { has_times: stdout.is_terminal(), has_colours: AutoStream::choice(&stdout) != ColorChoice::Never }
    }

    /// Colours a text.
    pub fn paint(self, colour: Colour, text: &str) -> String {
        if !self.has_colours {
            return text.to_owned();
        }
        let style = match colour {
            Colour::Bold => anstyle::Style::new().bold(),
            Colour::Dim => anstyle::Style::new().dimmed(),
            Colour::Red => AnsiColor::Red.on_default(),
            Colour::Green => AnsiColor::Green.on_default(),
        };
        format!("{style}{text}{style:#}")
    }

    /// The time of day in an RFC 3339 time in UTC, for the start of a line.
    pub fn time_of_day(self, rfc3339: &str) -> String {
        if !self.has_times {
            return String::new();
        }
        let time = rfc3339.split(['T', '.']).nth(1).unwrap_or_default();
        self.paint(Colour::Dim, &format!("{time}Z  "))
    }
}
