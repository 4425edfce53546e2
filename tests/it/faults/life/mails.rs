//! Compares the e-mails that a real SMTP server has got with the receiver's record.

use super::Life;
use super::checks::{between, lost_in};
use super::customers::{FAILING, TENANTS, address_of};
use crate::rig::{TIMEOUT, until};

pub const DISABLED: &str = "Webhook disabled";
pub const RECOVERED: &str = "enabled again:";

impl Life {
    /// The subjects and texts of a customer's e-mails.
    fn mails_to(&self, tenant: usize) -> Vec<(String, String)> {
        let mut found = Vec::new();
        for mail in self.site.smtp.mails().iter().filter(|mail| mail.to.contains(&address_of(tenant))) {
            let parsed = mail.parsed();
            found.push((parsed.subject().unwrap().to_owned(), parsed.body_text(0).unwrap().into_owned()));
        }
        found
    }

    /// Waits until the customer whose receiver fails has an e-mail with these words in its subject.
    pub async fn until_mailed(&self, words: &str) {
        let has_arrived = async || self.mails_to(FAILING).iter().any(|(subject, _)| subject.contains(words));
        until(&format!("an e-mail says \"{words}\""), TIMEOUT, has_arrived).await;
    }

    /// No e-mail tells of an outage, a drop or a loss that its reader has not had.
    pub fn check_mails(&self) {
        for tenant in TENANTS {
            let truth = self.truth(tenant);
            let has_failed = truth.requests.iter().any(|request| request.status != 200);
            let was_refused = |id: &&String| truth.requests.iter().any(|it| it.id == **id && it.status != 200);
            let refused = truth.published.iter().filter(was_refused).count();
            let missing = truth.published.iter().filter(|id| truth.accepted_as(id).is_none()).count();
            for (subject, text) in self.mails_to(tenant) {
                let is_of_borrowing = subject.contains("filling up") || subject.contains("disabled manually");
                assert!(
                    has_failed || self.site.has_borrowed && is_of_borrowing,
                    "the receiver of w{tenant} has always worked: {subject}"
                );
                assert!(text.contains(&truth.endpoint), "it is about another endpoint: {text}");
                assert!(lost_in(&text).unwrap_or(0) <= missing as u64, "only {missing} are missing: {text}");
                let dropped: usize = between(&text, "Dropped: ", " ").next().map_or(0, |count| count.parse().unwrap());
                assert!(dropped <= refused.max(missing), "only {refused} were refused: {text}");
            }
        }
    }
}
