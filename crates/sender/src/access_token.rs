//! Sends requests with an access token, and fetches the tokens.
//!
//! A token is fetched before the attempt begins, like other things that an attempt needs, so a slow token server does not
//! shorten the receiver's time. The lease of the lane limits how long this may take. A receiver that refuses the token with
//! 401 gets the request once more with a new one, within the same attempt and its time limit.
//!
//! Attempts share a fetch. If it waits for a resource of this process and has no result in time, they are all postponed.
//!
//! Token requests use the same client as deliveries. The guard checks their URL and addresses as well.

use std::pin::{Pin, pin};
use std::time::Duration;

use http::header::AUTHORIZATION;
use http::{HeaderValue, Response};
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt, Postponed, Transport};
use recadero_core::attempts::remark::Remark;
use recadero_core::parsing::input::file;
use recadero_core::parsing::masking::Mask;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::access_tokens::{AccessToken, AccessTokens, FetchedToken};
use recadero_core::webhook::{Request, status_with_code};
use serde_json::Value;
use tokio::time::{Sleep, sleep};

use crate::client::Connections;
use crate::{AttemptTimeLimit, HttpSender, RequestResult};

/// The largest response of a token server, in bytes. No receiver accepts headers of this size.
const RESPONSE_BYTES_MAX: usize = 32 * 1024;

/// How long before its expiry a token is replaced, unless its lifetime is shorter than twice this time.
const RENEW_BEFORE: Duration = Duration::from_secs(30);

/// The lifetime of a token if the server does not name one. A receiver that refuses it earlier gets a new one.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(60 * 60);

/// The longest time for which a token is kept.
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);

/// An access token, or why there is none, for the owner of the endpoint.
type TokenResult = Result<HeaderValue, Remark>;

/// Types of tokens that need a proof with each request. Servers have many names for bearer tokens, or give none.
const BOUND_TOKEN_TYPES: [&str; 3] = ["mac", "dpop", "pop"];

impl HttpSender {
    /// Sends a request with an access token.
    pub(super) async fn send_with_token(
        &self,
        mut request: Request,
        tokens: &AccessTokens,
    ) -> Result<FinishedAttempt, Postponed> {
        let started_at = self.clock.monotonic();
        let timer = pin!(sleep(self.timeout.min(request.begin_by.saturating_sub(started_at))));
        let limit = AttemptTimeLimit { started_at, timer };
        let token = match self.token(&request, tokens, None, limit).await? {
            Ok(token) => token,
            Err(cause) => return Ok(self.no_token(tokens, cause, started_at).await),
        };
        request.headers.insert(AUTHORIZATION, token.clone());

        // If the machine was suspended during the fetch, it is too late for this attempt, and the request is not sent.
        let started_at = self.clock.monotonic().min(request.begin_by);
        let mut timer = pin!(sleep(self.timeout));
        let limit = AttemptTimeLimit { started_at, timer: timer.as_mut() };
        let mut attempted = self.attempt(request.clone(), limit).await?;
        if attempted.status() != Some(401) {
            attempted.mask(&Mask::of_headers([&token]));
            return Ok(attempted);
        }
        // The token may have been revoked.
        let limit = AttemptTimeLimit { started_at, timer: timer.as_mut() };
        match self.token(&request, tokens, Some(&token), limit).await? {
            Ok(renewed) => {
                request.headers.insert(AUTHORIZATION, renewed.clone());
                let mut attempted = self.attempt(request, AttemptTimeLimit { started_at, timer }).await?;
                attempted.mask(&Mask::of_headers([&token, &renewed]));
                attempted.transport.note(Remark::TokenRenewed);
                Ok(attempted)
            }
            Err(cause) => Ok(self.no_token(tokens, cause, started_at).await),
        }
    }

    async fn no_token(&self, tokens: &AccessTokens, cause: Remark, started_at: Duration) -> FinishedAttempt {
        let duration = self.clock.monotonic().saturating_sub(started_at);
        let mut attempted =
            FinishedAttempt::failed(FailureReason::Auth, Remark::TokenServer(Box::new(cause)), duration);
        attempted.transport.reach = *tokens.last_reach.lock().await;
        attempted
    }

    /// Returns the current token, or a new one if it expires soon or is the one that was refused.
    async fn token(
        &self,
        request: &Request,
        tokens: &AccessTokens,
        refused: Option<&HeaderValue>,
        mut limit: AttemptTimeLimit<'_>,
    ) -> Result<TokenResult, Postponed> {
        let asked_at = self.clock.monotonic();
        let (mut last, shortage) = match tokens.last.try_lock() {
            Ok(last) => (last, None),
            Err(_) => tokio::select! {
                biased;
                last = tokens.last.lock() => (last, tokens.shortage()),
                () = limit.timer.as_mut() => return match tokens.shortage() {
                    Some(shortage) => Err(Postponed(shortage)),
                    None => Ok(Err(Remark::TimedOut)),
                },
            },
        };
        match &*last {
            Some(FetchedToken { token: Ok(token), .. })
                if self.clock.monotonic() < token.renew_at && refused != Some(&token.authorization) =>
            {
                return Ok(Ok(token.authorization.clone()));
            }
            // The fetch of another attempt has failed while this one waited for it.
            Some(FetchedToken { token: Err(detail), at }) if *at > asked_at => {
                let cause = tokens.last_cause.lock().await.clone();
                return Ok(Err(cause.unwrap_or_else(|| Remark::Other(detail.clone()))));
            }
            _ => {}
        }
        // The other attempt was postponed. Waiting for it has used time that this fetch would need.
        if let Some(shortage) = shortage {
            return Err(Postponed(shortage));
        }
        tokens.set_shortage(None);
        let token = self.fetch_token(request, tokens, limit).await?;
        let result = token.as_ref().map(|token| token.authorization.clone()).map_err(Clone::clone);
        let at = self.clock.monotonic();
        *tokens.last_cause.lock().await = result.clone().err();
        *last = Some(FetchedToken { at, token: token.map_err(|cause| cause.to_string()) });
        match tokens.shortage() {
            // The wait has extended the fetch, and the lease may no longer cover a whole attempt. The next one has the token.
            Some(shortage) if result.is_ok() && at > request.begin_by => Err(Postponed(shortage)),
            _ => Ok(result),
        }
    }

    async fn fetch_token(
        &self,
        request: &Request,
        tokens: &AccessTokens,
        mut limit: AttemptTimeLimit<'_>,
    ) -> Result<Result<AccessToken, Remark>, Postponed> {
        if let Err(problem) = self.guard.check(&tokens.url) {
            return Ok(Err(Remark::Other(problem.to_string())));
        }
        let request = Request {
            workspace: request.workspace.clone(),
            begin_by: request.begin_by,
            url: tokens.url.clone(),
            body: tokens.body.clone(),
            headers: tokens.headers.clone(),
            tokens: None,
            success: SuccessRule::Any2xx,
        };
        let on_shortage = |shortage| tokens.set_shortage(Some(shortage));
        let mut transport = Transport::default();
        let result = self.send_request(&request, Connections::New, &mut limit, &mut transport, on_shortage).await?;
        *tokens.last_reach.lock().await = transport.reach;
        Ok(match result {
            RequestResult::Answered(response) => {
                let status = response.status().as_u16();
                let body = read(response, limit.timer).await;
                parse(status, &body, self.clock.monotonic()).map_err(Remark::Other)
            }
            RequestResult::Status(status) => Err(Remark::Other(format!("HTTP {status}, but no complete response"))),
            RequestResult::Failed(FailureReason::Timeout, _) => Err(Remark::TimedOut),
            RequestResult::Failed(_, cause) | RequestResult::Unanswered(_, _, cause) => Err(cause),
        })
    }
}

/// Reads a body. Returns nothing if it is too large or not complete in time.
async fn read(response: Response<Incoming>, timer: Pin<&mut Sleep>) -> Vec<u8> {
    // The head keeps the request open.
    let (_head, body) = response.into_parts();
    let body = Limited::new(body, RESPONSE_BYTES_MAX).collect();
    tokio::select! {
        biased;
        () = timer => Vec::new(),
        body = body => body.map(|body| body.to_bytes().into()).unwrap_or_default(),
    }
}

/// The fields of a response (RFC 6749, sections 5.1 and 5.2), in JSON or as a form.
fn fields(body: &[u8]) -> Value {
    let text = file::text(body).unwrap_or_default();
    let form = || url::form_urlencoded::parse(text.trim().as_bytes()).into_owned().collect();
    serde_json::from_str(&text).unwrap_or_else(|_| form())
}

fn parse(status: u16, body: &[u8], now: Duration) -> Result<AccessToken, String> {
    let response = fields(body);
    let [token, kind, error] =
        ["access_token", "token_type", "error"].map(|name| response[name].as_str().unwrap_or_default());
    let is_success = (200..300).contains(&status);
    if !is_success || token.is_empty() && !error.is_empty() {
        return Err(status_with_code(status, error));
    }
    if token.is_empty() || BOUND_TOKEN_TYPES.iter().any(|bound| bound.eq_ignore_ascii_case(kind)) {
        return Err("the response has no bearer token".to_owned());
    }
    let authorization = HeaderValue::try_from(format!("Bearer {}", token.strip_prefix("Bearer ").unwrap_or(token)));
    let mut authorization = authorization.map_err(|_| "the access token has invalid characters".to_owned())?;
    authorization.set_sensitive(true);
    let seconds = &response["expires_in"];
    let seconds = seconds.as_f64().or_else(|| seconds.as_str()?.parse().ok()).filter(|seconds| *seconds >= 0.0);
    let lifetime = seconds.map_or(DEFAULT_LIFETIME, |seconds| Duration::from_secs(seconds as u64)).min(LIFETIME_MAX);
    let renew_at = now + lifetime - RENEW_BEFORE.min(lifetime / 2);
    Ok(AccessToken { authorization, renew_at })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(1_000);

    fn renewed_after(expires_in: &str) -> u64 {
        let body = format!(r#"{{"access_token":"t0ken","token_type":"bearer"{expires_in}}}"#);
        let token = parse(200, body.as_bytes(), NOW).map_err(|_| "no token").unwrap();
        assert_eq!(token.authorization, "Bearer t0ken");
        (token.renew_at - NOW).as_secs()
    }

    #[test]
    fn a_token_is_renewed_shortly_before_it_expires() {
        assert_eq!(renewed_after(r#","expires_in":3600"#), 3_570);
        assert_eq!(renewed_after(r#","expires_in":"3600""#), 3_570);
        assert_eq!(renewed_after(r#","expires_in":20"#), 10);
        assert_eq!(renewed_after(r#","expires_in":18446744073709551615"#), 86_370);
        assert_eq!(renewed_after(""), 3_570);
    }

    #[test]
    fn a_token_is_used_however_the_server_writes_its_response() {
        for body in [
            r#"{"access_token":"t0ken","token_type":"Bearer","error":null,"expires_in":60.0}"#,
            r#"{"access_token":"t0ken","token_type":"BearerToken","expires_in":"60"}"#,
            r#"{"access_token":"t0ken","token_type":null,"error":{},"expires_in":60}"#,
            "\u{feff}{\"access_token\":\"Bearer t0ken\",\"expires_in\":60}",
            "access_token=t0ken&expires_in=60\n",
        ] {
            let token = parse(201, body.as_bytes(), NOW).map_err(|detail| format!("{body}: {detail}")).unwrap();
            assert_eq!((token.authorization.to_str().unwrap(), (token.renew_at - NOW).as_secs()), ("Bearer t0ken", 30));
        }
    }

    #[test]
    fn a_response_without_a_token_is_explained_without_its_text() {
        for (status, body, expected) in [
            (401, r#"{"error":"invalid_client","error_description":"secret"}"#, "HTTP 401, invalid_client"),
            (500, r#"{"error":"Secret text"}"#, "HTTP 500"),
            (302, "secret", "HTTP 302"),
            (200, r#"{"error":"invalid_scope"}"#, "HTTP 200, invalid_scope"),
            (200, "secret", "the response has no bearer token"),
            (200, r#"{"access_token":"secret","token_type":"mac"}"#, "the response has no bearer token"),
            (200, r#"{"access_token":"a\nb","token_type":"Bearer"}"#, "the access token has invalid characters"),
        ] {
            assert_eq!(parse(status, body.as_bytes(), NOW).err().unwrap(), expected);
        }
    }
}
