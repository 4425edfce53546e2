//! Tries the storage of the archive.

use std::time::Duration;

use recadero_archive::{Error, Location};
use recadero_core::observe::finding::{Finding, Severity};

const TIME_MAX: Duration = Duration::from_secs(15);

/// Writes, lists, reads and deletes one small object.
pub async fn check_storage(location: &Location) -> Finding {
    let trial = async { location.open()?.try_out(rand::random()).await };
    let cause = match tokio::time::timeout(TIME_MAX, trial).await {
        Ok(Ok(())) => {
            return Finding::new(Severity::Ok, "archive", format!("{location} can be written, listed and read"));
        }
        Ok(Err(error @ Error::Roots { .. })) => return Finding::new(Severity::Problem, "archive", error.to_string()),
        Ok(Err(error)) => error.to_string().replace(['\n', '\r'], " "),
        Err(_) => "it does not answer in time".to_owned(),
    };
    let advice = match location {
        Location::Folder(_) => "check that this user may create and write the folder",
        _ => {
            "check that the bucket exists, AWS_ENDPOINT_URL, AWS_REGION, and that the credentials allow ListBucket, \
             GetObject, PutObject and DeleteObject"
        }
    };
    Finding::new(Severity::Problem, "archive", format!("{location}: {cause}; {advice}"))
}
