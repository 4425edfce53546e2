//! Why work on the archive fails.

use std::io;

use recadero_core::process::clock::rfc3339;
use recadero_core::security::tls::advice;
use recadero_core::store::StoreError;
use recadero_core::store::journal::Gap;

pub type Result<T> = std::result::Result<T, Error>;

/// Why work on the archive has failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store has failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The object storage has failed.
    #[error("the archive's storage has failed: {}", with_cause(.0))]
    Storage(#[from] object_store::Error),
    /// One of the variables `AWS_*` cannot be used.
    #[error("{name}: {problem}")]
    Variable {
        /// Its name.
        name: String,
        /// What is wrong with it. This has no secret.
        problem: String,
    },
    /// The archive is not the store's.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The object storage is too slow.
    #[error("the archive's storage does not answer in time")]
    TimedOut,
    /// A file cannot be decoded.
    #[error("cannot read the archive's file {file}: {cause}")]
    Unreadable {
        /// Its path.
        file: String,
        /// What is wrong with it.
        cause: String,
    },
    /// Files are missing.
    #[error(
        "the archive lacks files with records from {} to {}; correct RECADERO_ARCHIVE_URL or bring the files back. If they are \
         lost, repeat the erasures of that period, and then create the empty file {stand_in}",
        rfc3339(period.since_ms),
        rfc3339(period.until_ms)
    )]
    Hole {
        /// When their records were made.
        period: Gap,
        /// The path of a file by which an operator accepts the loss.
        stand_in: String,
    },
    /// No file has an erasure that the store has given to the archive.
    #[error(
        "the archive lacks the file with an erasure of workspace {workspace} at {}, so its earlier records are hidden; bring \
         the file back, or repeat the workspace's erasures of that day",
        rfc3339(*at_ms)
    )]
    LostErasure {
        /// Its id.
        workspace: String,
        /// The time of the erasure.
        at_ms: u64,
    },
    /// An entry of a readable file cannot be decoded.
    #[error("the archive has an entry that this release cannot read")]
    Entry,
    /// The store keeps no journals.
    #[error("the archive is turned off")]
    Off,
    /// Writing has failed.
    #[error("cannot write: {0}")]
    Io(#[from] io::Error),
}

/// Why a store must not use an archive.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub enum Refusal {
    /// It has another identity, or files that the journals know nothing of.
    #[error(
        "the archive belongs to another installation, or to the data that Redis had before a loss or a restore; check \
         RECADERO_REDIS_URL and RECADERO_REDIS_PREFIX. If they are right, give this installation its own \
         RECADERO_ARCHIVE_URL, or take the archive over with `recadero adopt --archive`"
    )]
    Foreign,
    /// The store has written an archive that is not there.
    #[error(
        "this installation's archive is missing: there is no valid identity.json at RECADERO_ARCHIVE_URL; correct the URL or \
         bring the files back. If only that file is gone, run `recadero adopt --archive`; if all are, run the service once \
         without the URL"
    )]
    Missing,
}

/// The library's own message ends at "error sending request".
fn with_cause(error: &(dyn std::error::Error + 'static)) -> String {
    let mut text = error.to_string();
    let innermost = std::iter::successors(Some(error), |error| error.source()).last().unwrap_or(error).to_string();
    if !text.contains(&innermost) {
        text = format!("{text}: {innermost}");
    }
    match advice(&text, "AWS_CA_BUNDLE") {
        Some(advice) => format!("{text}; {advice}"),
        None => text,
    }
}

impl Error {
    /// Whether a file was deleted after it was listed. Another listing has the file that replaces it.
    pub(crate) fn is_outdated_listing(&self) -> bool {
        matches!(self, Self::Storage(object_store::Error::NotFound { .. }))
    }

    pub(crate) fn is_of_unreachable_store(&self) -> bool {
        matches!(self, Self::Store(StoreError::Unavailable(_)))
    }
}
