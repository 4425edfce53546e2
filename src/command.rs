//! What all commands have in common: exit status, error messages and signals.

use std::process::ExitCode;

use tokio::signal::unix::{SignalKind, signal};
use tokio_util::sync::CancellationToken;

mod style;

pub use style::{Colour, Style};

/// The exit status of a command that failed.
const EXIT_FAILURE: u8 = 1;

/// The exit status for wrong usage or configuration. Clap uses it too.
pub const EXIT_USAGE: u8 = 2;

/// An option of a command has a value that it cannot use.
#[derive(Debug, thiserror::Error)]
#[error("--{option}: {problem}")]
pub struct UsageError {
    /// The flag, without dashes.
    pub option: &'static str,
    /// What is wrong, in one line.
    pub problem: String,
}

/// Converts a command's result to an exit status. Prints an error as one line on stderr. `is_usage` recognises errors
/// in the usage or configuration, in addition to [`UsageError`].
pub fn exit_code(result: anyhow::Result<()>, is_usage: impl FnOnce(&anyhow::Error) -> bool) -> ExitCode {
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("recadero: {}", one_line(&error));
            let is_usage = error.is::<UsageError>() || is_usage(&error);
            ExitCode::from(if is_usage { EXIT_USAGE } else { EXIT_FAILURE })
        }
    }
}

/// Joins an error and its causes into one line, without repetitions.
fn one_line(error: &anyhow::Error) -> String {
    let mut line = String::new();
    for cause in error.chain().map(ToString::to_string) {
        if line.contains(&cause) {
            continue; // Some errors already print their cause.
        }
        if !line.is_empty() {
            line.push_str(": ");
        }
        line.push_str(&cause);
    }
    line.replace(['\n', '\r'], " ")
}

/// Returns a token that SIGTERM or SIGINT cancels. A second signal ends the process at once.
pub fn stop_on_signals() -> anyhow::Result<CancellationToken> {
    stop_on_signals_with(|_| {})
}

/// Like [`stop_on_signals`], but first calls `report` with the name of the signal.
pub fn stop_on_signals_with(report: impl FnOnce(&'static str) + Send + 'static) -> anyhow::Result<CancellationToken> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    let stop = CancellationToken::new();
    let token = stop.clone();
    let mut next_signal = async move || {
        tokio::select! {
            biased;
            _ = terminate.recv() => "SIGTERM",
            _ = interrupt.recv() => "SIGINT",
        }
    };
    tokio::spawn(async move {
        report(next_signal().await);
        token.cancel();
        next_signal().await;
        std::process::exit(1);
    });
    Ok(stop)
}
