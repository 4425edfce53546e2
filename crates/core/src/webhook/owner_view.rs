//! What an endpoint's owner may know about an attempt.
//!
//! Owners choose the host names. If a name with a forbidden address looked different from a name that does not exist,
//! owners could find out which names exist in the operator's network. They see the same result for both. Only the
//! operator's log and metrics show the cause.

use std::borrow::Cow;

use crate::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Outcome};
use crate::attempts::remark::Remark;

/// An attempt and its outcome as the endpoint's owner sees them.
pub fn for_owner(outcome: Outcome, attempted: &FinishedAttempt) -> (Outcome, Cow<'_, FinishedAttempt>) {
    let AttemptResult::Failed { reason, .. } = attempted.result else { return (outcome, Cow::Borrowed(attempted)) };
    let (reason, cause) = match (reason, attempted.transport.remarks.first()) {
        // A sender that gives only a text may have blocked the address of a name.
        (FailureReason::Dns, _) | (FailureReason::Blocked, Some(Remark::Lookup(_)) | None) => {
            (FailureReason::Dns, Remark::NoPublicAddress)
        }
        (_, Some(Remark::TokenServer(cause))) if matches!(**cause, Remark::Lookup(_)) => {
            (reason, Remark::TokenServer(Box::new(Remark::NoPublicAddress)))
        }
        _ => return (outcome, Cow::Borrowed(attempted)),
    };
    let mut shown = attempted.clone();
    shown.transport.remarks = attempted.transport.remarks.iter().skip(1).cloned().collect();
    shown.result = shown.transport.fail(reason, cause);
    (Outcome::Failed(reason), Cow::Owned(shown))
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::time::Duration;

    use super::*;
    use crate::webhook::guard::{Blocked, Guard, ResolveError};

    const NO_PUBLIC_ADDRESS: &str = "the host name has no public address";

    /// The outcome and the detail. The remarks, which are stored as well, must not say more.
    fn shown(reason: FailureReason, cause: Remark) -> (Outcome, String) {
        let attempted = FinishedAttempt::failed(reason, cause, Duration::ZERO);
        let (outcome, shown) = for_owner(Outcome::Failed(reason), &attempted);
        assert_eq!(Vec::from_iter(shown.transport.remarks.iter().map(Remark::to_string)), [shown.detail()]);
        (outcome, shown.detail())
    }

    fn lookup(error: &ResolveError) -> Remark {
        Remark::Lookup(error.to_string())
    }

    #[test]
    fn a_name_with_a_forbidden_address_looks_like_one_that_does_not_exist() {
        let forbidden = ResolveError::Blocked(Blocked("private-use"));
        let unknown = ResolveError::Unresolved(io::Error::new(io::ErrorKind::NotFound, "there is no such name"));
        let expected = (Outcome::Failed(FailureReason::Dns), NO_PUBLIC_ADDRESS.to_owned());
        assert_eq!(shown(FailureReason::Blocked, lookup(&forbidden)), expected);
        assert_eq!(shown(FailureReason::Dns, lookup(&unknown)), expected);
        assert_eq!(shown(FailureReason::Dns, lookup(&ResolveError::NoAddress)), expected);

        let only_text = AttemptResult::Failed { reason: FailureReason::Blocked, detail: forbidden.to_string() };
        let attempted = FinishedAttempt::new(only_text, Duration::ZERO);
        let (outcome, shown) = for_owner(Outcome::Failed(FailureReason::Blocked), &attempted);
        assert_eq!((outcome, shown.detail()), expected);
    }

    #[test]
    fn a_problem_with_the_url_itself_is_shown() {
        for url in ["https://10.0.0.1/", "https://a.example:0/"] {
            let detail = Guard::default().check_url(url).unwrap_err().to_string();
            assert_eq!(
                shown(FailureReason::Blocked, Remark::Other(detail.clone())),
                (Outcome::Failed(FailureReason::Blocked), detail)
            );
        }
    }

    #[test]
    fn the_name_of_a_token_server_reveals_no_internal_address_either() {
        let expected = (Outcome::Failed(FailureReason::Auth), format!("token server: {NO_PUBLIC_ADDRESS}"));
        let forbidden = ResolveError::Blocked(Guard::default().check_ip("10.0.0.1".parse().unwrap()).unwrap_err());
        for error in [forbidden, ResolveError::NoAddress, ResolveError::Unresolved(io::Error::other("NXDOMAIN"))] {
            assert_eq!(shown(FailureReason::Auth, Remark::TokenServer(Box::new(lookup(&error)))), expected);
        }
    }
}
