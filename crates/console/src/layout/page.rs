//! The layout of every page. A handler takes a [`Page`], puts it into its template, and responds with [`show`].

use askama::Template;
use askama::filters::{HtmlSafe, Safe};
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use recadero_api::console::console_session::Session;
use recadero_api::{Caller, Problem, Service, UrlAccess, WorkspaceState};
use recadero_core::ids::WorkspaceId;
use recadero_core::parsing::text::{escape_invisible, is_invisible};
use recadero_core::settings::policy::MailServer;
use recadero_core::store::records::Retention;
use recadero_texts::Locale;

use super::assets;
use super::flash::{self, Flash};
use super::request_context::RequestContext;
use crate::access::form;
use crate::texts::{Text, Texts};

/// What the templates know as `page`.
#[derive(Clone)]
pub struct Page {
    pub context: RequestContext,
    pub texts: &'static Texts,
    /// The workspace that the page belongs to. Its title and breadcrumbs name it.
    pub workspace: Option<WorkspaceName>,
    /// Where the page's form is posted, if the language button sends it.
    pub form: Option<String>,
}

/// How a page names its workspace.
#[derive(Clone)]
pub struct WorkspaceName {
    pub id: WorkspaceId,
    /// The display name, or the id if there is none.
    pub name: String,
    pub plan: String,
    pub retention: Retention,
    /// Whether the plan includes webhooks.
    pub has_webhooks: bool,
    /// Whether the platform has given it settings.
    pub is_set: bool,
}

pub struct Breadcrumb {
    pub name: String,
    /// The path below the console's; `None` for the current page.
    pub path: Option<String>,
}

impl Breadcrumb {
    pub fn current(name: impl Into<String>) -> Self {
        Self { name: name.into(), path: None }
    }
}

impl Page {
    /// What a page with addresses for alerts has to add, if they may get none.
    pub fn mail_note(&self) -> Option<&'static str> {
        match self.context.mail_server {
            MailServer::Present => None,
            MailServer::Absent => Some(self.texts.notices.no_mail_server),
            MailServer::Unknown => Some(self.texts.notices.unknown_mail_server),
        }
    }

    pub fn of(context: RequestContext) -> Self {
        let texts = Texts::of_console(context.locale, context.options.spanish, context.options.vocabulary);
        Self { texts, context, workspace: None, form: None }
    }

    /// The page with a long form, whose id is `page-form`. Its handler must ask [`super::language::is_requested_by_form`].
    pub fn with_form(self, action: String) -> Self {
        Self { form: Some(action), ..self }
    }

    /// The page as one of a workspace.
    pub async fn in_workspace(mut self, service: &Service, id: &WorkspaceId) -> Result<Self, Problem> {
        let WorkspaceState { record, is_entitled, is_set } = service.workspace(id).await?;
        self.workspace = Some(WorkspaceName {
            name: if record.name.is_empty() { id.to_string() } else { record.name },
            plan: record.plan,
            retention: record.retention,
            has_webhooks: is_entitled,
            is_set,
            id: id.clone(),
        });
        Ok(self)
    }

    /// The texts of the language that the page can be switched to.
    pub fn other_language(&self) -> &'static Texts {
        Texts::of(match self.context.locale {
            Locale::En => Locale::Es,
            Locale::Es => Locale::En,
        })
    }

    /// The value of the attribute `data-theme`, unless the browser decides.
    pub fn theme(&self) -> Option<&'static str> {
        self.context.look.theme.unwrap_or(self.context.options.theme).attribute()
    }

    /// Whether the page around the frame has the header.
    pub fn is_bare(&self) -> bool {
        self.context.is_embedded && self.context.look.is_bare
    }

    /// The path that all links begin with.
    pub fn base(&self) -> &str {
        &self.context.base
    }

    /// The page to browse the API.
    pub fn api_documentation(&self) -> String {
        format!("{}/docs", self.base().strip_suffix(crate::CONSOLE_PATH).unwrap_or_default())
    }

    /// The token that every form sends in its field `csrf`.
    pub fn csrf(&self) -> String {
        self.context.session.as_ref().map(Session::csrf_token).unwrap_or_default()
    }

    pub fn is_signed_in(&self) -> bool {
        self.context.session.is_some()
    }

    pub fn may_write(&self) -> bool {
        self.context.session.as_ref().is_some_and(|session| session.access().may_write())
    }

    /// Whether the user sees whole URLs.
    pub fn url_access(&self) -> UrlAccess {
        self.context.session.as_ref().map_or(UrlAccess::MASKED, |session| UrlAccess::of(session.access()))
    }

    pub fn may_read_payloads(&self) -> bool {
        self.context.session.as_ref().is_some_and(|session| session.access().may_read_payloads())
    }

    /// Whether the user may add webhooks and change their URLs.
    pub fn may_choose_urls(&self) -> bool {
        self.context.session.as_ref().is_some_and(|session| session.access().may_choose_urls())
    }

    /// Refuses a page that only makes sense with write access.
    pub fn require_write(&self) -> Result<(), Problem> {
        if self.may_write() { Ok(()) } else { Err(form::read_only()) }
    }

    /// Lets this session see the secret on the page at a path once.
    pub async fn allow_single_view(&self, service: &Service, path: &str) -> Result<(), Problem> {
        match &self.context.session {
            Some(session) => session.allow_single_view(service, path).await,
            None => Ok(()),
        }
    }

    /// Uses up that view. Returns whether there was one.
    pub async fn take_single_view(&self, service: &Service, path: &str) -> Result<bool, Problem> {
        match &self.context.session {
            Some(session) if self.may_write() => session.take_single_view(service, path).await,
            _ => Ok(false),
        }
    }

    /// The name of the token that the user has signed in with.
    pub fn token_name(&self) -> Option<&str> {
        self.context.session.as_ref()?.access().token_name()
    }

    /// The workspace that an administrator or one of the staff sees as its users do.
    pub fn viewed_workspace(&self) -> Option<&WorkspaceId> {
        self.context.session.as_ref()?.customer.as_ref()?.workspace()
    }

    pub fn is_admin(&self) -> bool {
        self.context.session.as_ref().is_some_and(|session| *session.access() == Caller::Admin)
    }

    /// Whether the user sees all workspaces: an administrator or one of the staff.
    pub fn is_staff(&self) -> bool {
        self.context.session.as_ref().is_some_and(|session| session.access().workspace().is_none())
    }

    /// The value of a form field. Invisible characters become character references, so that the browser sends them back
    /// unchanged; [`show`] would replace them by visible text.
    pub fn form_value(&self, text: &str) -> Safe<String> {
        let mut value = String::with_capacity(text.len());
        for c in text.chars() {
            match "&<>\"'".contains(c) || is_invisible(c) {
                true => value.push_str(&format!("&#{};", u32::from(c))),
                false => value.push(c),
            }
        }
        Safe(value)
    }

    /// The URL of one of the console's own files.
    pub fn asset(&self, name: &str) -> String {
        format!("{}/assets/{}", self.context.base, assets::versioned(name))
    }

    /// The URL of the stylesheet with the operator's colour.
    pub fn accent_stylesheet(&self) -> String {
        let accent = self.context.options.accent.map(|accent| accent.readable()[0].replace('#', "?"));
        format!("{}/assets/accent.css{}", self.context.base, accent.unwrap_or_default())
    }

    pub fn head(&self) -> Head<'_> {
        Head { page: self }
    }

    pub fn top(&self) -> Top<'_> {
        Top { page: self }
    }

    pub fn footer(&self) -> Footer<'_> {
        Footer { page: self }
    }

    /// The navigation of the workspace. `current` is the path of this page below the workspace's.
    pub fn workspace_tabs<'a>(&'a self, current: &'a str) -> WorkspaceTabs<'a> {
        let texts = self.texts;
        let tabs = [("", texts.terms.webhooks), ("/events", texts.terms.events), ("/notices", texts.notices.title)];
        let mut rare = vec![("/event-types", texts.event_types.title), ("/audit", texts.audit.title)];
        if self.may_write() {
            rare.push(("/erase", texts.erasure.title));
        }
        WorkspaceTabs { page: self, tabs, rare, current }
    }

    pub fn show_breadcrumbs<'a>(&'a self, breadcrumbs: &'a [Breadcrumb]) -> Breadcrumbs<'a> {
        Breadcrumbs { page: self, breadcrumbs }
    }

    /// The workspace with its plan, its webhooks, and the pages below them. Administrators and staff can return to the list of
    /// all workspaces.
    pub fn breadcrumbs(&self, below: Vec<Breadcrumb>) -> Vec<Breadcrumb> {
        let mut breadcrumbs = Vec::new();
        if self.is_staff() {
            let name = self.texts.workspaces.title.to_owned();
            breadcrumbs.push(Breadcrumb { name, path: Some("/workspaces".to_owned()) });
        }
        if let Some(WorkspaceName { id, name, plan, .. }) = &self.workspace {
            let shows_plan = self.context.options.shows_plans;
            let name = if shows_plan { (self.texts.shell.workspace)(name, plan) } else { name.clone() };
            breadcrumbs.push(Breadcrumb::current(name));
            let path = (!below.is_empty()).then(|| format!("/workspaces/{id}"));
            breadcrumbs.push(Breadcrumb { name: self.texts.terms.webhooks.to_owned(), path });
        }
        breadcrumbs.extend(below);
        breadcrumbs
    }
}

impl Flash {
    /// Redirects to another page, which shows this message.
    pub fn redirect(self, page: &Page, path: &str) -> Response {
        let mut response = page.context.redirect(path);
        if let Some(session) = &page.context.session {
            page.context.set_cookie(&mut response, flash::COOKIE, &self.to_cookie(session), Some(flash::LIFETIME));
        }
        response
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Page {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        let context = parts.extensions.get::<RequestContext>().cloned();
        context.map(Self::of).ok_or_else(crate::page_not_found)
    }
}

// The parts that all pages have in common are templates of their own. The compiler copies a template into each one that
// extends or includes it, so as parts of `base.html` they would double the code of the console.

/// The files that a page loads, and its settings.
#[derive(Template)]
#[template(path = "console/layout/head.html")]
pub struct Head<'a> {
    pub page: &'a Page,
}

/// The bar at the top, with the administrators' menu.
#[derive(Template)]
#[template(path = "console/layout/top.html")]
pub struct Top<'a> {
    pub page: &'a Page,
}

/// The links to the pages above this one.
#[derive(Template)]
#[template(path = "console/layout/breadcrumbs.html")]
pub struct Breadcrumbs<'a> {
    pub page: &'a Page,
    pub breadcrumbs: &'a [Breadcrumb],
}

/// The links to the pages of a workspace.
#[derive(Template)]
#[template(path = "console/layout/workspace_tabs.html")]
pub struct WorkspaceTabs<'a> {
    page: &'a Page,
    tabs: [(&'a str, Text); 3],
    /// These are in a menu, so that the navigation is one line on a phone.
    rare: Vec<(&'a str, Text)>,
    current: &'a str,
}

#[derive(Template)]
#[template(path = "console/layout/footer.html")]
pub struct Footer<'a> {
    pub page: &'a Page,
}

// The templates escape their values.
impl HtmlSafe for Head<'_> {}
impl HtmlSafe for Top<'_> {}
impl HtmlSafe for Breadcrumbs<'_> {}
impl HtmlSafe for WorkspaceTabs<'_> {}
impl HtmlSafe for Footer<'_> {}

/// Responds with a rendered template.
pub fn show(template: &impl Template) -> Response {
    show_as(StatusCode::OK, template)
}

/// Responds with a rendered template and another status than 200.
pub fn show_as(status: StatusCode, template: &impl Template) -> Response {
    let html = template.render().expect("writing to a string cannot fail");
    // Done for the whole page, so that no template can forget it.
    let html = escape_invisible(&html).into_owned();
    let html_type = HeaderValue::from_static("text/html; charset=utf-8");
    (status, [(header::CONTENT_TYPE, html_type), (header::VARY, HeaderValue::from_static("Cookie"))], html)
        .into_response()
}
