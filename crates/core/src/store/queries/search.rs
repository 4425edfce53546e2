//! The search for customers, by what a support ticket contains: names, e-mail addresses, descriptions, URLs and ids.
//!
//! It reads the records themselves, in steps of bounded size.
//!
//! Rejected: an index. Every change would have to maintain it, also one by a process of the previous release, and it
//! would hold parts of encrypted URLs as plain text.

use std::ops::ControlFlow;
use std::sync::Arc;

use crate::ids::{EndpointId, WorkspaceId};
use crate::parsing::search_text::SearchText;
use crate::store::notice_addresses::{NoticeAddress, mail_recipients};
use crate::store::records::{Config, UrlPart, Workspace};

/// The number of workspaces and endpoints after which a step ends by default.
pub const STEP_RECORDS: usize = 100_000;

/// One step of a search. It examines workspaces in the order of their partitions, and within one in that of their ids.
#[derive(Clone, Debug)]
pub struct Search {
    /// A part of a workspace's id, name or e-mail address, or of an endpoint's URL or description; or an endpoint's id.
    pub text: SearchText,
    /// Whether endpoints are searched too.
    pub has_endpoints: bool,
    /// How much of their URLs is searched.
    pub url_part: UrlPart,
    /// The step begins after this workspace. See [`Found::next`].
    pub after: Option<WorkspaceId>,
    /// The step ends with the workspace in which it has found this many results. It returns at most this many
    /// endpoints of one workspace.
    pub results_max: usize,
    /// The step ends with the workspace in which it has examined this many workspaces and endpoints.
    pub records_max: usize,
}

/// The results of a step, in the order of the search.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Found {
    /// The workspaces that match by themselves.
    pub workspaces: Vec<WorkspaceId>,
    /// The endpoints that match.
    pub endpoints: Vec<(WorkspaceId, EndpointId)>,
    /// The number of workspaces and endpoints that were examined.
    pub records: usize,
    /// The last workspace that was examined, if the step has reached a bound. The next step begins after it.
    pub next: Option<WorkspaceId>,
    /// Whether a part of the store was [skipped](crate::store::damage).
    pub is_incomplete: bool,
}

impl Search {
    /// The first step of a search for workspaces and endpoints.
    pub fn new(text: SearchText, results_max: usize) -> Self {
        Self {
            text,
            has_endpoints: true,
            url_part: UrlPart::Origin,
            after: None,
            results_max,
            records_max: STEP_RECORDS,
        }
    }

    /// Adds the results of a workspace to `found`, and says whether the step continues. `configs` are those of its
    /// endpoints, in any order.
    pub fn examine(
        &self,
        workspace: &WorkspaceId,
        record: Option<&Workspace>,
        added: &[NoticeAddress],
        mut configs: Vec<(EndpointId, Arc<Config>)>,
        found: &mut Found,
    ) -> ControlFlow<()> {
        let text = &self.text;
        let recipients = mail_recipients(record.map_or(&[], |record| &record.notify), added);
        let mut texts = recipients.iter().chain(record.map(|record| &record.name));
        if text.is_in(workspace.as_str()) || texts.any(|stored| text.is_in(stored)) {
            found.workspaces.push(workspace.clone());
        }
        found.records += 1 + configs.len();
        configs.retain(|(id, config)| {
            text.is(id.as_str())
                || text.is(&config.url)
                || text.is_in(&config.searchable_url(self.url_part))
                || text.is_in(&config.description)
        });
        configs.sort_by(|(one, _), (other, _)| one.cmp(other));
        found.endpoints.extend(configs.into_iter().take(self.results_max).map(|(id, _)| (workspace.clone(), id)));
        if found.records < self.records_max && found.workspaces.len() + found.endpoints.len() < self.results_max {
            return ControlFlow::Continue(());
        }
        found.next = Some(workspace.clone());
        ControlFlow::Break(())
    }
}
