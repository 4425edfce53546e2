//! Printing that survives a closed pipe, as in `recadero … | head -1`.
//!
//! These macros replace those of the standard library, which would panic. Output that nobody reads is discarded, so a
//! command finishes its work and has its usual exit status. One that never finishes waits for [`until_closed`].
//! That stops `listen`, `archive export` and the demo, while `serve` and `dev --empty` keep running.
//!
//! Rejected: ending the process at once, as SIGPIPE does. That would stop a migration or a file of endpoints halfway.

use std::fmt::Arguments;
use std::io::{self, ErrorKind, Write};
use std::os::fd::AsFd;
use std::sync::LazyLock;

use tokio::io::Interest;
use tokio::net::unix::pipe;
use tokio_util::sync::CancellationToken;

macro_rules! print {
    ($($argument:tt)+) => { $crate::printing::to_stdout(format_args!($($argument)+)) };
}

macro_rules! println {
    () => { print!("\n") };
    ($($argument:tt)+) => { print!("{}\n", format_args!($($argument)+)) };
}

macro_rules! eprint {
    ($($argument:tt)+) => { $crate::printing::to_stderr(format_args!($($argument)+)) };
}

macro_rules! eprintln {
    ($($argument:tt)+) => { eprint!("{}\n", format_args!($($argument)+)) };
}

/// Cancelled when a write finds stdout closed.
static CLOSED: LazyLock<CancellationToken> = LazyLock::new(CancellationToken::new);

/// Writes to stdout. A closed pipe is no error.
pub fn try_stdout(text: &str) -> io::Result<()> {
    match io::stdout().write_all(text.as_bytes()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => {
            CLOSED.cancel();
            Ok(())
        }
        result => result,
    }
}

/// Like [`try_stdout`], but an error such as a full disk ends the process.
pub fn to_stdout(text: Arguments<'_>) {
    if let Err(error) = try_stdout(&text.to_string()) {
        eprintln!("recadero: cannot write the output: {error}");
        std::process::exit(1);
    }
}

pub fn to_stderr(text: Arguments<'_>) {
    // There is no other place to report a failure.
    let _ = io::stderr().write_all(text.to_string().as_bytes());
}

/// Cancels a token as soon as output is discarded.
pub fn cancel_when_discarded(stop: &CancellationToken) {
    let stop = stop.clone();
    tokio::spawn(async move {
        CLOSED.cancelled().await;
        stop.cancel();
    });
}

/// Waits until nobody reads stdout. Linux reports that for a pipe at once; otherwise the next write finds it out.
pub async fn until_closed() {
    let reported = async {
        // The checked form would make stdout non-blocking. Nothing is written to this copy.
        let copy = pipe::Sender::from_owned_fd_unchecked(io::stdout().as_fd().try_clone_to_owned()?)?;
        copy.ready(Interest::ERROR).await.map(drop)
    };
    tokio::select! {
        biased;
        () = CLOSED.cancelled() => {}
        Ok(()) = reported => {}
    }
}
