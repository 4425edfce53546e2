//! `recadero listen --workspace`: follows the log of a workspace, and posts its events to a receiver on this machine.
//!
//! The position is a cursor of the API, which only moves when the events before it are posted. A sleep or an outage
//! therefore leaves no gap. Rejected: beginning at this machine's time, which can differ from the service's.

use std::time::Duration;

use anyhow::{Context, bail};
use bytes::Bytes;
use recadero_core::credentials::custom_headers::CustomHeaders;
use recadero_core::ids::{EventId, EventType, WorkspaceId};
use recadero_core::webhook::headers::{self, HeaderInput};
use recadero_core::webhook::sign::Secret;
use reqwest::StatusCode;

use super::Listener;
use super::forward::is_closed_early;
use super::output::Received;
use crate::cli::client::{Client, OTHER_RELEASE, Page, Record, Refusal, with_query, workspace_path};
use crate::cli::output::{print, warn_of_gaps};
use crate::command::stop_on_signals;
use crate::printing::until_closed;

/// The pause after the last event, and before another try of the API or the receiver.
const PAUSE: Duration = Duration::from_secs(1);

/// After this time without an answer, the user is told what the command waits for.
const SLOW_AFTER: Duration = Duration::from_secs(5);

/// How often an event is repeated to a receiver that is listening, and closes the connection when it gets that event.
const REPEATS_MAX: usize = 5;

/// Follows the log until a signal stops it, or nobody reads the output.
pub async fn run(client: Client, workspace: WorkspaceId, mut listener: Listener) -> anyhow::Result<()> {
    let stop = stop_on_signals()?;
    let log = Log { client, workspace };
    let following = async {
        let newest = log.newest().await?;
        log.check_workspace().await?;
        if listener.secrets.is_empty() && listener.forwarder.is_some() {
            let secret = Secret::from_random(rand::random());
            eprintln!("signing with the secret {} (--secret chooses your own)", secret.expose());
            listener.secrets.push(secret);
        }
        eprintln!("listening to the events of {} from now on; press Ctrl-C to stop", log.workspace);
        follow(&log, newest, &listener).await
    };
    tokio::select! {
        biased;
        () = stop.cancelled() => Ok(()),
        () = until_closed() => Ok(()),
        result = following => result,
    }
}

/// `newest` is the last event from before the start.
async fn follow(log: &Log, newest: Option<Record>, listener: &Listener) -> anyhow::Result<()> {
    let since = newest.as_ref().map(|event| event.text("received_at"));
    let (mut last_old, mut cursor) = (newest, None);
    loop {
        let page = log.after(since.as_deref(), cursor.as_deref()).await?;
        warn_of_gaps(&page.rest);
        if page.is_incomplete() && page.rest.raw("gaps").is_none() {
            eprintln!("warning: the service cannot read all of its archive, so events may be missing");
        }
        for event in &page.records {
            // The log begins again with the millisecond of that event, which can have earlier ones.
            if let Some(old) = last_old.take().filter(|old| old.text("received_at") == event.text("received_at")) {
                if old.text("event_id") != event.text("event_id") {
                    last_old = Some(old);
                }
                continue;
            }
            if listener.wants(&event.text("event_type")) {
                deliver(event, &log.workspace, listener).await?;
            }
        }
        if page.rest.value("has_more") != true {
            tokio::time::sleep(PAUSE).await;
        }
        cursor = Some(page.next_cursor.context(OTHER_RELEASE)?);
    }
}

/// The log of a workspace's events.
struct Log {
    client: Client,
    workspace: WorkspaceId,
}

impl Log {
    /// The newest event. It asks for the payload, so that a missing scope is found at once.
    async fn newest(&self) -> anyhow::Result<Option<Record>> {
        let mut cursor = None;
        loop {
            let page = self.page(&[("limit", Some("1".to_owned())), ("cursor", cursor)]).await;
            let mut page = page.with_context(|| format!("cannot follow the events of {}", self.workspace))?;
            let newest = page.records.pop();
            if newest.is_some() || page.next_cursor.is_none() {
                if page.rest.value("keeps_unrouted") == false {
                    eprintln!(
                        "warning: the service keeps only events that are routed to an endpoint, so others do not arrive \
                         here; its operator can set RECADERO_ARCHIVE_EVENTS=all"
                    );
                }
                return Ok(newest);
            }
            cursor = page.next_cursor;
        }
    }

    async fn check_workspace(&self) -> anyhow::Result<()> {
        let id = &self.workspace;
        match self.client.get(&workspace_path(id)).await {
            Ok(workspace) if workspace.value("keep_payloads") == false => {
                bail!("the workspace {id} keeps no payloads (keep_payloads), so there is nothing to forward")
            }
            Ok(workspace) if workspace.value("entitled") == false => {
                eprintln!("warning: the plan of {id} does not include webhooks, so its events do not arrive here");
            }
            Ok(_) => {}
            // With the preset, a workspace works without being set up.
            Err(error) if Refusal::has_status(&error, StatusCode::NOT_FOUND) => {
                eprintln!("warning: the workspace {id} was never set up; if no events arrive, check its id");
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// The next events. It keeps trying while the API is away or busy.
    async fn after(&self, since: Option<&str>, cursor: Option<&str>) -> anyhow::Result<Page> {
        let parameters = [("order", Some("asc")), ("since", since), ("cursor", cursor)];
        let parameters = parameters.map(|(name, value)| (name, value.map(str::to_owned)));
        let mut has_failed = false;
        loop {
            match self.page(&parameters).await {
                Ok(page) => {
                    if has_failed {
                        eprintln!("the API answers again; continuing with the next event");
                    }
                    return Ok(page);
                }
                Err(error) if is_final(&error) => return Err(error),
                Err(error) if !has_failed => {
                    has_failed = true;
                    eprintln!("warning: {error:#}; trying again");
                }
                Err(_) => {}
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    async fn page(&self, parameters: &[(&str, Option<String>)]) -> anyhow::Result<Page> {
        let parameters = [parameters, &[("payloads", Some("true".to_owned()))]].concat();
        self.client.page(&with_query(&format!("{}/events", workspace_path(&self.workspace)), &parameters)).await
    }
}

/// Whether the API has refused the request itself, for example because the token has expired. A response without a code
/// comes from a proxy or a captive portal.
fn is_final(error: &anyhow::Error) -> bool {
    error.downcast_ref::<Refusal>().is_some_and(|refusal| {
        refusal.status.is_client_error() && refusal.status != StatusCode::TOO_MANY_REQUESTS && !refusal.code.is_empty()
    })
}

/// Awaits the answer to an event. The receiver may be at a breakpoint, so a slow one is not cut off.
async fn warning_if_slow<T>(id: &EventId, answer: impl Future<Output = T>) -> T {
    let mut answer = std::pin::pin!(answer);
    if let Ok(answer) = tokio::time::timeout(SLOW_AFTER, &mut answer).await {
        return answer;
    }
    eprintln!("warning: the receiver has not answered the event {id} yet; later events wait for it");
    answer.await
}

/// Posts an event and prints it. It waits while the receiver is down, as during its restart.
async fn deliver(event: &Record, workspace: &WorkspaceId, listener: &Listener) -> anyhow::Result<()> {
    let id = EventId::parse(&event.text("event_id")).context(OTHER_RELEASE)?;
    let event_type = EventType::parse(&event.text("event_type")).context(OTHER_RELEASE)?;
    let Some(payload) = event.raw("payload") else {
        eprintln!("warning: the event {id} is left out, because its payload is not kept");
        return Ok(());
    };
    let (body, custom_headers) = (Bytes::copy_from_slice(payload.as_bytes()), CustomHeaders::default());
    let mut has_waited = false;
    let mut repeats = 0;
    loop {
        let input = HeaderInput {
            event: &id,
            event_type: &event_type,
            // Numbers belong to an endpoint.
            seq: 0,
            attempt: 1,
            at: listener.clock.unix(),
            body: &body,
            secrets: &listener.secrets,
            body_secret: listener.secrets.last(),
            key_pair: None,
            traceparent: None,
            custom_headers: &custom_headers,
            resend: false,
        };
        let mut headers = headers::build(&input);
        let (mut answer, mut problem) = (None, None);
        if let Some(forwarder) = &listener.forwarder {
            if let Some(signature) = &listener.signature {
                signature.for_url(forwarder.url().as_str()).add_headers(&mut headers, workspace, &input);
            }
            headers::add_workspace(&mut headers, workspace);
            match warning_if_slow(&id, forwarder.post(headers.clone(), body.clone())).await {
                Ok(status) => answer = Some(status),
                Err(error) if error.is_connect() || (is_closed_early(&error) && repeats < REPEATS_MAX) => {
                    if !has_waited {
                        eprintln!("warning: {}; events wait for it, beginning with {id}", forwarder.explain(&error));
                    }
                    has_waited = true;
                    // While a container restarts, its published port accepts connections and closes them at once.
                    if !error.is_connect() && forwarder.is_listening(PAUSE).await {
                        repeats += 1;
                    }
                    tokio::time::sleep(PAUSE).await;
                    continue;
                }
                Err(error) => problem = Some(forwarder.explain(&error)),
            }
        }
        let received = Received {
            at: input.at,
            headers: &headers,
            body: &body,
            diagnosis: None,
            is_from_log: true,
            signature: None,
            secrets: listener.secrets.len(),
            answer,
            problem: problem.as_deref(),
        };
        return print(&received.write(listener.format));
    }
}
