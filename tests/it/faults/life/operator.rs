//! What the operator does, each as the manual says. Customers publish in the middle of it.

use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::sleep;

use super::Life;
use super::archive::SHORT_RETENTION;
use super::customers::{FAILING, STEADY, new_token};
use super::site::start_redis;
use crate::rig::{TIMEOUT, until};

/// Long enough for each process to look at Redis twice.
const A_MOMENT: Duration = Duration::from_millis(2500);

/// Rows of docs/operations/lost-events.md.
const LOST_WRITES: &str = "A failover [loses the last writes]";
const LOST: &str = "Redis comes back empty or from a backup";
const EXPIRED: &str = "dropped as `backlog_age`";

#[test]
fn the_manual_has_each_way_to_lose_an_event() {
    for words in ["Its last attempt fails", LOST_WRITES, LOST, EXPIRED] {
        assert!(include_str!("../../../../docs/operations/lost-events.md").contains(words), "{words}");
    }
}

pub struct Backup {
    disk: TempDir,
    /// The number of events in the ledger that it has.
    events: usize,
    keys: Vec<u8>,
}

impl Life {
    pub async fn toggle_preset(&mut self) {
        self.site.has_preset ^= true;
        self.site.restart().await;
    }

    pub async fn roll_back(&mut self) {
        self.site.has_preset = false;
        self.site.restart().await;
        self.publish().await;
        sleep(A_MOMENT).await;
        self.toggle_preset().await;
    }

    pub async fn borrow_memory(&mut self) {
        self.until_delivered().await;
        self.site.borrows = true;
        self.site.has_borrowed = true;
        let endpoint = self.customers.endpoints[STEADY].clone();
        self.site.api("POST", &format!("{endpoint}/disable"), Value::Null).await;
        for waiting in [9, 18] {
            self.site.restart().await;
            for _ in 0..3 {
                self.publish().await;
            }
            let all_wait = async || self.site.get(&endpoint).await["backlog"]["events"] == waiting;
            until("the backlog is beyond its limit", TIMEOUT, all_wait).await;
        }
        self.site.api("POST", &format!("{endpoint}/enable"), Value::Null).await;
        self.until_delivered().await;
        self.site.borrows = false;
        self.site.restart().await;
    }

    pub async fn toggle_archive(&mut self) {
        self.site.has_archive ^= true;
        self.site.restart().await;
        if !self.site.has_archive {
            std::fs::remove_dir_all(self.site.path("files")).unwrap();
            std::fs::create_dir(self.site.path("files")).unwrap();
            self.customers.archived.clear();
            self.customers.excuse_aged(EXPIRED);
        }
    }

    pub async fn fail_over(&mut self, has_lag: bool) {
        let replica = start_redis().await;
        replica.shift_clock(self.site.ahead_s);
        replica.cli(&["REPLICAOF", "127.0.0.1", &self.site.redis.port().to_string()]).await;
        self.until_delivered().await;
        let proof = format!("replicated-{}", self.customers.ledger.0.len());
        self.site.redis.cli(&["SET", &proof, "1"]).await;
        until("the replica is in sync", TIMEOUT, async || {
            replica.query(&["EXISTS", &proof]).await.is_ok_and(|reply| reply == redis::Value::Int(1))
                // Valkey 9 makes the received file its AOF, without a rewrite.
                && replica.info("persistence").await.contains("aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0")
        })
        .await;
        // The processes have to know the replica, and it has to be older than their last look.
        sleep(A_MOMENT).await;
        if has_lag {
            let replicated = self.customers.ledger.0.len();
            replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
            self.change_setting().await;
            self.until_archived().await;
            self.customers.excuse(replicated, LOST_WRITES);
        } else {
            self.publish().await;
            replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
        }
        let lost_writes = self.site.metric("store_setbacks_total").await;
        self.site.address.redirect_to(replica.port());
        self.site.redis.kill();
        self.site.redis = replica;
        if has_lag {
            // This has the version of the change that is lost.
            self.change_setting().await;
            self.publish().await;
            self.until_delivered().await;
            self.check_numbers();
            self.site.until_metric("store_setbacks_total", |count| count > lost_writes).await;
        }
    }

    /// Returns the volume.
    async fn empty_redis(&mut self) -> TempDir {
        let volume = self.site.redis.swap_disk(None).await;
        self.publish().await;
        self.site.until_metric("store_data_lost", |processes| processes == 2.0).await;
        volume
    }

    pub async fn lose_volume(&mut self) {
        let volume = self.empty_redis().await;
        self.site.redis.swap_disk(Some(volume)).await;
    }

    pub async fn restart_without_volume(&mut self) {
        // What looks like a first start would discard the events that wait in RabbitMQ.
        self.until_delivered().await;
        self.site.stop().await;
        let volume = self.site.redis.swap_disk(None).await;
        self.site.restart().await;
        sleep(A_MOMENT).await;
        self.site.redis.swap_disk(Some(volume)).await;
    }

    pub async fn lose_redis(&mut self) {
        let export = self.site.path("export.yaml");
        std::fs::write(&export, self.site.command(&["endpoints", "export", "--with-secrets"]).await).unwrap();
        self.until_archived().await;
        self.customers.excuse(0, LOST);
        self.backup = None;
        self.empty_redis().await;
        self.site.command(&["endpoints", "apply", "-f", export.to_str().unwrap()]).await;
        self.repeat_what_is_missing().await;
        self.adopt().await;
    }

    pub async fn back_up(&mut self) {
        self.until_delivered().await;
        let is_rewriting = async || self.site.redis.info("persistence").await.contains("aof_rewrite_in_progress:1");
        until("the disk can be copied", TIMEOUT, async || !is_rewriting().await).await;
        let events = self.customers.ledger.0.len();
        self.backup = Some(Backup { disk: self.site.redis.copy_disk(), events, keys: self.site.keys.clone() });
    }

    pub async fn restore(&mut self, while_running: bool) {
        if self.backup.is_none() {
            self.back_up().await;
            self.erase().await;
        }
        let backup = self.backup.take().unwrap();
        let missing_keys = Vec::from_iter(backup.keys.iter().filter(|key| !self.site.keys.contains(key)));
        if !missing_keys.is_empty() {
            self.site.keys.extend(missing_keys);
            self.site.restart().await;
        }
        self.until_archived().await;
        self.customers.excuse(backup.events, LOST);
        if while_running {
            self.empty_redis().await;
            self.site.redis.swap_disk(Some(backup.disk)).await;
            sleep(2 * A_MOMENT).await;
            assert_eq!(self.site.metric("store_data_lost").await, 2.0, "a backup passes for the data");
            self.repeat_what_is_missing().await;
            self.adopt().await;
        } else {
            self.site.stop().await;
            self.site.redis.swap_disk(Some(backup.disk)).await;
            self.publish().await;
            self.adopt().await;
            self.repeat_what_is_missing().await;
            self.site.restart().await;
        }
    }

    async fn repeat_what_is_missing(&mut self) {
        for contact in self.customers.erased.keys() {
            self.erase_contact(*contact).await;
        }
        self.change_setting().await;
    }

    async fn adopt(&mut self) {
        // Another release can be under test.
        let takes_archive =
            self.site.has_archive && self.site.command(&["adopt", "--help"]).await.contains("adopt --archive");
        self.site.command(if takes_archive { &["adopt", "--archive"] } else { &["adopt"] }).await;
        if self.site.processes.is_empty() {
            self.site.processes.push(self.site.installation().with("RECADERO_ROLES", "api").serve().await);
        }
        self.site.until_metric("store_data_lost", |processes| processes == 0.0).await;
        self.customers.token = new_token(&self.site).await;
    }

    pub async fn rotate_keys(&mut self) {
        self.site.keys.insert(0, self.site.keys[0] + 1);
        self.site.restart().await;
        self.publish().await;
        // Without an archive, the command waits until no process has one.
        until("the old keys can be removed", TIMEOUT, async || {
            let (status, output) =
                crate::rig::recadero::run(&["keys", "rotate"], &self.site.installation().variables()).await;
            if output.contains("still needs") {
                self.site.command(&["archive", "clean"]).await;
            } else if status != 0 {
                assert!(output.contains("the archive is on"), "{output}");
                sleep(A_MOMENT).await;
            }
            status == 0 && !output.contains("still needs")
        })
        .await;
        self.site.keys.truncate(1);
        self.site.restart().await;
    }

    pub async fn stop_storage(&mut self) {
        self.site.point_storage_at("no folder");
        self.publish().await;
        self.erase().await;
        if self.site.has_archive {
            self.site.until_metric("archive_lag_seconds", |of_both| of_both > 5.0).await;
        }
        self.site.point_storage_at("files");
    }

    /// Four days, which is beyond the age limit of events and the end of the automatic recovery.
    pub async fn let_days_pass(&mut self) {
        self.until_archived().await;
        // A request whose outcome Redis has missed gets its row when it is repeated, after its lease.
        until("nothing waits for an enabled endpoint", TIMEOUT, async || {
            let shown = self.site.get(&self.customers.endpoints[FAILING]).await;
            shown["status"] == "disabled" || shown["backlog"]["events"] == 0
        })
        .await;
        self.site.stop().await;
        self.site.ahead_s += 4 * 86_400;
        self.site.redis.shift_clock(self.site.ahead_s);
        self.customers.aged = self.customers.ledger.0.len();
        // Events wait for 72 hours, or as long as the archive keeps them.
        let have_expired = !self.site.has_archive || self.site.retention == SHORT_RETENTION;
        if have_expired {
            self.customers.excuse_aged(EXPIRED);
        }
        self.backup = None;
        self.site.restart().await;
        self.customers.token = new_token(&self.site).await;
        let failing = &self.customers.endpoints[FAILING];
        if self.site.get(failing).await["status"] == "disabled" {
            if have_expired {
                let is_empty = async || self.site.get(failing).await["backlog"]["events"] == 0;
                until("all events have expired", TIMEOUT, is_empty).await;
            }
            // The automatic recovery has ended.
            self.site.api("POST", &format!("{failing}/enable"), json!({})).await;
        }
    }
}
