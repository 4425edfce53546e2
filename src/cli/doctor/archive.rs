//! Checks whose the archive is, and tries its storage.
//!
//! It writes, lists, reads and deletes two objects. One is uploaded in parts of 8 MiB, like a large file of the
//! service. The bucket's versioning is a problem if a deleted version can be read, and a warning if the storage refuses
//! that check.
//!
//! A folder gets its objects in a new subfolder, which is deleted too. Otherwise a run as root would leave folders behind
//! that the service cannot write.

use std::sync::Arc;
use std::time::Duration;

use recadero_archive::{DeletedVersion, Error, Location, Refusal, Storage};
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::observe::telemetry::Telemetry;
use recadero_redis::RedisStore;

use crate::cli::serve::store_options;
use crate::config::{Settings, open_archive};

const TIME_MAX: Duration = Duration::from_secs(15);
const UPLOAD_TIME_MAX: Duration = Duration::from_secs(90);

/// Checks that the archive is the store's, and only then tries its storage.
pub async fn check(settings: &Settings, has_redis: bool) -> Option<Finding> {
    let location = settings.archive.as_ref()?;
    if has_redis && let Ok(Some(refusal)) = tokio::time::timeout(TIME_MAX, refusal(location, settings)).await {
        return Some(Finding::new(Severity::Problem, "archive", format!("{location}: {refusal}")));
    }
    Some(check_storage(location).await.unwrap_or_else(|problem| Finding::new(Severity::Problem, "archive", problem)))
}

/// Other checks report why Redis or the storage cannot be read.
async fn refusal(location: &Location, settings: &Settings) -> Option<Refusal> {
    let store = RedisStore::open_unchanged(store_options(&settings.store, &settings.policy)).await.ok()?;
    let archive = open_archive(
        location,
        Arc::new(store),
        &settings.store,
        &settings.policy,
        &settings.event_types,
        Telemetry::default(),
    )
    .ok()?;
    match archive.check_identity().await {
        Err(Error::Refused(refusal)) => Some(refusal),
        _ => None,
    }
}

/// The error is the text of a problem.
async fn check_storage(location: &Location) -> Result<Finding, String> {
    let Location::Folder(folder) = location else {
        return try_objects(location, &location.open().map_err(|error| error.to_string())?).await;
    };
    // The service would create a missing folder in the nearest one that exists.
    let existing = folder.ancestors().find(|path| path.exists()).unwrap_or(folder);
    let trial = existing.join(format!("recadero-doctor-{:016x}", rand::random::<u64>()));
    let storage = Location::Folder(trial.clone()).open().map_err(|error| error.to_string())?;
    let tried = try_objects(location, &storage).await;
    let deleted = within(TIME_MAX, storage.delete_all()).await;
    let finding = tried?;
    deleted.map_err(|cause| format!("{} cannot be deleted: {cause}; delete it yourself", trial.display()))?;
    Ok(finding)
}

/// Tries a small object, and then a large one.
async fn try_objects(location: &Location, storage: &Storage) -> Result<Finding, String> {
    let small = within(TIME_MAX, storage.try_small_object(rand::random())).await;
    let deleted = small.map_err(|cause| format!("{location}: {cause}; {}", advice_on_access(location)))?;
    if deleted == DeletedVersion::Readable {
        return Err(format!(
            "{location} keeps versions of deleted objects, so erased and expired data stays; turn the bucket's \
             versioning off, and delete the old versions"
        ));
    }
    if let Err(cause) = within(UPLOAD_TIME_MAX, storage.try_large_object(rand::random())).await {
        let size = format!("{} MiB", Storage::REQUEST_BYTES_MAX >> 20);
        let advice = advice_on_size(location);
        return Err(format!("{location} takes small objects, but not an upload in parts of {size}: {cause}; {advice}"));
    }
    if deleted == DeletedVersion::Unknown {
        let text = format!(
            "{location} gives objects a version, and does not say whether deleted ones stay; check that the bucket's \
             versioning is off, or allow s3:GetObjectVersion and run this again"
        );
        return Ok(Finding::new(Severity::Warning, "archive", text));
    }
    Ok(Finding::new(Severity::Ok, "archive", format!("{location} can be written, listed and read")))
}

/// The error is the cause of a failure, in one line.
async fn within<T>(limit: Duration, trial: impl Future<Output = Result<T, Error>>) -> Result<T, String> {
    let result = tokio::time::timeout(limit, trial).await.map_err(|_| "it does not answer in time")?;
    result.map_err(|error| error.to_string().replace(['\n', '\r'], " "))
}

fn advice_on_access(location: &Location) -> &'static str {
    match location {
        Location::Folder(_) => "check that this user may create and write the folder",
        _ => {
            "check that the bucket exists, AWS_ENDPOINT_URL, AWS_REGION, and that the credentials allow ListBucket, \
             GetObject, PutObject and DeleteObject"
        }
    }
}

fn advice_on_size(location: &Location) -> &'static str {
    match location {
        Location::Folder(_) => "check the free space",
        _ => "check the free space, and that each proxy allows requests of that size (client_max_body_size in nginx)",
    }
}
