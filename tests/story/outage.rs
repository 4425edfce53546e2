//! What the owner is told of events that a limit has deleted.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use crate::checks::{FrontEnds, between, id_of, lost_in};
use crate::owner::Owner;
use crate::receivers::Behaviour;

pub const RECOVERY_MAIL: &str = "the e-mail about a recovery counts the lost events";
pub const LOSS_MAIL: &str = "the first loss of an outage causes one e-mail";

/// The lower of the seeds' limits of waiting events.
const SMALL_BACKLOG_EVENTS: u64 = 8;

pub const NO_LOSS: &str = "a backlog that continues in the archive arrives whole";

/// Long enough for the notifier to send what is due.
const MAIL_TIME: Duration = Duration::from_secs(6);

impl Owner {
    /// An outage that exceeds the limits. The owner does nothing meanwhile, so the receiver's record gives the exact loss.
    pub async fn long_outage(&mut self) {
        self.repair().await;
        self.replay_dropped(false, "2020-01-01").await;
        self.post("/disable", json!({})).await;
        self.enable("deliver").await;
        let status = self.one_of(&[422, 503]);
        self.behave(Behaviour::Answers(status));
        let mut ids = Vec::new();
        while self.endpoint().await["status"] == "enabled" {
            assert!(ids.len() < 40, "the endpoint is never disabled: {:?}", self.diary);
            ids.extend(self.publish(1).await);
            sleep(Duration::from_secs(10)).await;
        }
        // The first drop at the limit of events has an e-mail of its own, which is sent before the loss begins.
        let waiting = self.endpoint().await["backlog"]["events"].as_u64().unwrap();
        for _ in waiting..=SMALL_BACKLOG_EVENTS {
            ids.extend(self.publish(1).await);
        }
        sleep(MAIL_TIME).await;
        let had_lost = !self.lost_among(&ids).await.is_empty();
        let earlier_mails = self.mails().len();
        let count = self.one_of(&[18, 21, 25]);
        let burst = self.publish(count).await;
        sleep(MAIL_TIME).await;
        if self.spills {
            return self.catch_up_without_a_loss(&burst).await;
        }
        ids.extend(burst);
        if !had_lost {
            let mails = self.mails().split_off(earlier_mails);
            let is_told = mails.iter().filter(|mail| lost_in(mail).is_some()).count() == 1;
            self.findings.expect(LOSS_MAIL, is_told, || format!("{mails:?}"));
        }
        self.compare(false).await;

        self.behave(Behaviour::Works);
        if !self.has_preset {
            self.enable("deliver").await;
        }
        self.until_idle().await;
        sleep(MAIL_TIME).await;
        let lost = self.lost_among(&ids).await;
        let endpoint = self.endpoint().await;
        let evidence = || format!("{} were lost: {}", lost.len(), endpoint["lost"]);
        self.findings.expect("the API counts the lost events", endpoint["lost"]["events"] == lost.len(), evidence);
        let has_archive = self.truth().has_archive;
        if self.has_preset {
            let mail = self.mails().into_iter().rfind(|mail| mail.contains("enabled again:")).unwrap_or_default();
            let evidence = || format!("{} were lost: {mail:?}", lost.len());
            self.findings.expect(RECOVERY_MAIL, lost_in(&mail) == Some(lost.len() as u64), evidence);
            let dropped: u64 = between(&mail, "Dropped: ", " ").next().map_or(0, |count| count.parse().unwrap());
            self.findings.expect(
                "an e-mail counts the dropped events",
                endpoint["dropped"]["events"] == dropped,
                evidence,
            );
            let is_right = mail.contains("resend the lost ones") == has_archive
                && mail.contains("cannot be resent") != has_archive
                && !mail.contains("need to do anything");
            self.findings.expect("an e-mail says how to get lost events back", is_right, evidence);
        }
        self.compare(true).await;
        if has_archive && self.one_of(&[true, false]) {
            if self.one_of(&[true, false]) {
                self.replay_dropped(true, endpoint["lost"]["since"].as_str().unwrap_or("2020-01-01")).await;
            } else {
                self.resend("", false).await;
            }
            let missing = self.missing(&lost);
            self.findings.expect("the way back brings all lost events", missing.is_empty(), || format!("{missing:?}"));
        }
    }

    async fn catch_up_without_a_loss(&mut self, burst: &[String]) {
        self.compare(false).await;
        self.behave(Behaviour::Works);
        if !self.has_preset {
            self.enable("deliver").await;
        }
        self.until_idle().await;
        let missing = self.missing(burst);
        self.findings.expect(NO_LOSS, missing.is_empty(), || format!("{missing:?}"));
        self.compare(true).await;
    }

    /// No event vanishes in silence, whatever has happened.
    pub async fn expect_losses_to_be_told(&mut self) {
        sleep(MAIL_TIME).await;
        let lost = self.lost_among(&self.truth().published).await;
        if !lost.is_empty() {
            let is_mailed = self.mails().iter().any(|mail| lost_in(mail).is_some());
            let is_told = is_mailed && self.endpoint().await["lost"].is_object();
            self.findings.expect("every loss is told", is_told, || format!("{lost:?}; mailed: {is_mailed}"));
        }
    }

    /// The events that the receiver lacks against the owner's will, and that neither wait nor are in the dropped list.
    async fn lost_among(&self, ids: &[String]) -> Vec<String> {
        let truth = self.truth();
        let mut stored = self.site.rows(&truth.route("/sequence")).await;
        stored.retain(|entry| entry["state"] == "waiting");
        stored.extend(self.site.rows(&truth.route("/dropped")).await);
        let mut lost = self.missing(ids);
        lost.retain(|id| stored.iter().all(|row| id_of(row) != id) && !self.given_up.contains(&(self.at, id.clone())));
        lost
    }

    fn mails(&self) -> Vec<String> {
        self.site.mailbox.about(&self.truth().endpoint)
    }
}
