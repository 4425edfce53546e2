//! Checks whose the archive is, and tries its storage.

use std::sync::Arc;
use std::time::Duration;

use recadero_archive::{Error, Location, Refusal};
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::observe::telemetry::Telemetry;
use recadero_redis::RedisStore;

use crate::cli::serve::store_options;
use crate::config::{Settings, open_archive};

const TIME_MAX: Duration = Duration::from_secs(15);

/// Checks that the archive is the store's, and only then tries its storage.
pub async fn check(settings: &Settings, has_redis: bool) -> Option<Finding> {
    let location = settings.archive.as_ref()?;
    if has_redis && let Ok(Some(refusal)) = tokio::time::timeout(TIME_MAX, refusal(location, settings)).await {
        return Some(Finding::new(Severity::Problem, "archive", format!("{location}: {refusal}")));
    }
    Some(check_storage(location).await)
}

/// Other checks report why Redis or the storage cannot be read.
async fn refusal(location: &Location, settings: &Settings) -> Option<Refusal> {
    let store = RedisStore::open_unchanged(store_options(&settings.store, &settings.policy)).await.ok()?;
    let archive =
        open_archive(location, Arc::new(store), &settings.store, &settings.policy, Telemetry::default()).ok()?;
    match archive.check_identity().await {
        Err(Error::Refused(refusal)) => Some(refusal),
        _ => None,
    }
}

/// Writes, lists, reads and deletes one small object.
async fn check_storage(location: &Location) -> Finding {
    let trial = async { location.open()?.try_out(rand::random()).await };
    let cause = match tokio::time::timeout(TIME_MAX, trial).await {
        Ok(Ok(true)) => {
            let text = format!(
                "{location} keeps versions of deleted objects, so erased and expired data stays; turn the bucket's \
                 versioning off, and delete the old versions"
            );
            return Finding::new(Severity::Problem, "archive", text);
        }
        Ok(Ok(false)) => {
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
