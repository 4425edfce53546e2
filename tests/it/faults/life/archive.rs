//! Steps that change what the archive may show, or where it is.

use std::path::Path;

use serde_json::{Value, json};

use super::Life;
use super::customers::STEADY;
use crate::faults::installation::set_plan;
use crate::rig::receiver::Receiver;
use crate::rig::{TIMEOUT, until};

/// A workspace whose id has one owner after another.
const PASSING: &str = "/v1/workspaces/passing";

pub const SHORT_RETENTION: &str = "2d";

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir(to).unwrap();
    for entry in from.read_dir().unwrap().map(Result::unwrap) {
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &to.join(entry.file_name()));
        } else {
            std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

impl Life {
    /// Two customers have the same id in turn. Each gets an event, finds only that in the log, and is deleted.
    pub async fn delete_workspace(&mut self) {
        for owner in 0..2 {
            let receiver = Receiver::ok().await;
            set_plan(&self.site.processes[0], "passing").await;
            self.site
                .api("POST", &format!("{PASSING}/endpoints"), json!({"url": receiver.url(), "events": ["*"]}))
                .await;
            let id = format!("p{}-{owner}", self.customers.ledger.0.len());
            let events = format!("{PASSING}/events");
            self.site.api("POST", &events, json!({"event_type": "message.sent", "event_id": id})).await;
            receiver.wait_for(1, TIMEOUT).await;
            if self.site.has_archive {
                self.until_archived().await;
                let page = self.site.get(&events).await;
                assert!(page["data"][0]["event_id"] == id && page["data"][1].is_null(), "{page}");
            }
            self.site.api("DELETE", PASSING, Value::Null).await;
        }
    }

    /// A process with only the API keeps the old URL for a while.
    pub async fn move_archive(&mut self) {
        if !self.site.has_archive {
            return;
        }
        self.until_archived().await;
        self.site.stop().await;
        let old = self.site.path("old files");
        std::fs::rename(self.site.path("files"), &old).unwrap();
        copy_folder(&old, &self.site.path("files"));
        let with_old_url = self.site.installation().with("RECADERO_ARCHIVE_URL", &format!("file://{}", old.display()));
        let mut last = with_old_url.with("RECADERO_ROLES", "api").serve().await;
        self.site.restart().await;
        self.publish().await;
        self.until_archived().await;

        let (status, page) = last.api("GET", &format!("/v1/workspaces/w{STEADY}/events?limit=3"), None).await;
        assert!(status == 503 || page["incomplete"] == true, "the old files pass for the archive: {page}");
        assert_eq!(last.term(TIMEOUT).await, 0);
        std::fs::remove_dir_all(old).unwrap();
    }

    /// Four days pass under a retention of two, which is then raised again.
    pub async fn change_retention(&mut self) {
        if !self.site.has_archive {
            return;
        }
        let events = format!("/v1/workspaces/w{STEADY}/events");
        self.until_archived().await;
        self.follow(super::Step::LetDaysPass).await;
        let newest = self.site.get(&events).await["data"][0].clone();
        let folders = self.site.path("files/v1").read_dir().unwrap().map(|folder| folder.unwrap().path());
        let files =
            Vec::from_iter(folders.flat_map(|folder| folder.read_dir().unwrap()).map(|file| file.unwrap().path()));
        let files = Vec::from_iter(files.into_iter().filter(|file| file.extension().is_some_and(|it| it == "rca")));
        let retention = std::mem::replace(&mut self.site.retention, SHORT_RETENTION);
        self.let_days_pass().await;
        until("the files have expired", 2 * TIMEOUT, async || files.iter().all(|file| !file.exists())).await;
        self.customers.archived.clear();
        self.site.retention = retention;
        self.site.restart().await;

        let page = self.site.get(&events).await;
        assert!(page["kept_since"].as_str() > newest["received_at"].as_str(), "the log claims expired days: {page}");
    }
}
