//! Whoever follows the advice of the e-mails and the console ends with a working webhook.
//!
//! A [customer](customer) who only presses recommended buttons meets each of the [imitated receivers](imitations). The
//! [other tests](situations) are about what the pages say on the way.

mod customer;
mod imitations;
mod reports;
mod situations;

use self::customer::Customer;
use self::imitations::{CASES, Case, Fix};
use crate::shop::ids;

/// Enough for the failures of the first eight to exceed the error quota.
const EVENTS: u32 = 10;

/// Returns what went wrong. The customer waits for an e-mail with this subject.
async fn follow_advice(case: &Case, subject: &str) -> Result<(), String> {
    let mut customer = Customer::start(&[]).await;
    let endpoint = customer.add(case.url, case.format, case.receiver).await;
    customer.publish(0..EVENTS).await;
    if !matches!(case.fix, Fix::Unneeded) {
        let mail = customer.await_mail(subject).await?;
        customer.repair(&mail, case).await?;
    }
    customer.publish(EVENTS..EVENTS + 3).await;
    customer.await_idle(&endpoint).await?;

    let arrived = customer.arrived();
    let times = |id: &String| arrived.iter().filter(|other| *other == id).count();
    // A receiver that worked all along has also got the attempts that counted as failed.
    let may_repeat = matches!(case.fix, Fix::Accept);
    let has_old = ids(0..EVENTS).iter().all(|id| times(id) == 1 || (may_repeat && times(id) > 1));
    let has_new = ids(EVENTS..EVENTS + 3).iter().all(|id| times(id) == 1);
    let must_be_in_order = subject == "Webhook disabled" && !may_repeat;
    if !has_old || !has_new || (must_be_in_order && arrived != ids(0..EVENTS + 3)) {
        return Err(format!("after {:?}, these have arrived: {arrived:?}", customer.pressed));
    }
    Ok(())
}

fn follow_all(subject: &str) {
    let mut failed = Vec::new();
    for case in CASES {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        if let Err(problem) = runtime.block_on(Box::pin(follow_advice(case, subject))) {
            failed.push(format!("{}: {problem}", case.name));
        }
    }
    assert!(failed.is_empty(), "{} of {} have failed:\n{}", failed.len(), CASES.len(), failed.join("\n"));
}

#[test]
fn the_advice_of_the_first_e_mail_ends_with_a_working_webhook() {
    follow_all("Webhook ");
}

#[test]
fn the_advice_for_a_disabled_webhook_ends_with_a_working_one() {
    follow_all("Webhook disabled");
}
