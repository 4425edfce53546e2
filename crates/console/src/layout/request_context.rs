//! What every page needs to know about its request: language, session, and the message of the last form.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::Request;
use axum::http::Uri;
use axum::http::header::{self, HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponse, Response};
use cookie::{Cookie, SameSite};
use recadero_api::console::console_session::{Credential, NewSession, Session};
use recadero_api::serve::ForwardedHttps;
use recadero_api::{ConsoleOptions, Problem, Service};
use recadero_core::parsing::input::typed;
use recadero_core::settings::policy::MailServer;
use recadero_texts::Locale;
use url::Url;

use super::accept_language::preferred_locale;
use super::flash::{self, Flash};
use super::handover;
use super::look::{self, Look};
use crate::CONSOLE_PATH;
use crate::access::customer_view;

/// The session's cookie. Over https it has another name, see [`RequestContext::cookie_name`].
pub const SESSION: &str = "recadero_session";

/// The cookie that stores the selected language.
pub const LANGUAGE: &str = "recadero_language";

#[derive(Clone)]
pub struct RequestContext {
    pub locale: Locale,
    /// The console's path as browsers see it: `/console`, below the path of `RECADERO_PUBLIC_URL`.
    pub base: Arc<str>,
    /// The path and query of the page as browsers see them. For a form, those of the page that contains it.
    pub path: String,
    pub session: Option<Session>,
    pub flash: Option<Flash>,
    /// The cookie of a [`handover`], which is not verified yet.
    pub handover: Option<String>,
    /// Whether the request has sent a form.
    is_form: bool,
    /// Whether this is `recadero dev`, which has a page of its own.
    pub is_demo: bool,
    /// Whether an operator has paused all deliveries.
    pub is_paused: bool,
    /// Whether htmx requests a fragment of a page.
    pub is_htmx: bool,
    is_https: bool,
    /// Whether the page is in a frame of another site.
    pub is_embedded: bool,
    /// The look that the operator has chosen.
    pub options: Arc<ConsoleOptions>,
    pub mail_server: MailServer,
    /// The language in the query of a link (`?lang=es`), which the browser has to remember.
    pub requested_language: Option<&'static str>,
    /// What links have chosen.
    pub look: Look,
    /// Whether this request has changed it.
    pub is_look_new: bool,
    /// The session that a demo opens for a visitor without one.
    pub demo_session: Option<NewSession>,
}

/// The path and query of the page that contains a form, according to the browser.
fn referring_page(request: &Request) -> Option<String> {
    let referer = Url::parse(request.headers().get(header::REFERER)?.to_str().ok()?).ok()?;
    let query = referer.query().map(|query| format!("?{query}")).unwrap_or_default();
    Some(format!("{}{query}", referer.path()))
}

/// The language that a link selects.
fn requested_language(uri: &Uri) -> Option<&'static str> {
    let mut query = url::form_urlencoded::parse(uri.query().unwrap_or_default().as_bytes());
    let (_, language) = query.find(|(name, _)| name == "lang")?;
    typed::language(&language, &["en", "es"])
}

impl RequestContext {
    pub fn of(service: &Service, request: &Request) -> Self {
        let headers = request.headers();
        let public_url = service.public_url.as_ref();
        let prefix = public_url.map_or("", |url| url.path().trim_end_matches('/'));
        let accept_language = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
        let is_https = public_url.is_some_and(|url| url.scheme() == "https")
            || request.extensions().get::<ForwardedHttps>().is_some();
        let is_frame = headers.get("sec-fetch-dest").is_some_and(|destination| destination == "iframe");
        let mut context = Self {
            locale: accept_language.map_or(Locale::En, preferred_locale),
            base: format!("{prefix}{CONSOLE_PATH}").into(),
            path: match referring_page(request).filter(|_| !request.method().is_safe()) {
                Some(path) => path,
                None => {
                    format!("{prefix}{}", request.uri().path_and_query().map_or(CONSOLE_PATH, |path| path.as_str()))
                }
            },
            flash: None,
            handover: None,
            is_form: !request.method().is_safe(),
            session: None,
            is_demo: service.demo.is_some(),
            is_paused: service.are_deliveries_paused(),
            demo_session: None,
            is_htmx: headers.contains_key("hx-request"),
            is_https,
            is_embedded: is_frame && !service.console.embed_origins.is_empty(),
            options: Arc::clone(&service.console),
            mail_server: service.policy.mail_server,
            requested_language: requested_language(request.uri()),
            look: Look::default(),
            is_look_new: false,
        };
        context.handover = context.cookie(headers, handover::COOKIE);
        let remembered = Look::of_cookie(&context.cookie(headers, look::COOKIE).unwrap_or_default());
        context.look = remembered.after(request.uri());
        context.is_look_new = context.look != remembered;
        if let Some(language) = context.cookie(headers, LANGUAGE) {
            context.locale = Locale::of(&language);
        }
        if let Some(language) = context.requested_language {
            context.locale = Locale::of(language);
        }
        context
    }

    /// Looks up the session, and reads the message of its last form.
    pub async fn find_session(&mut self, service: &Service, headers: &HeaderMap) -> Result<(), Problem> {
        if let Some(cookie) = self.cookie(headers, SESSION) {
            self.session = Session::find(service, &cookie).await?;
        }
        let view = self.cookie(headers, customer_view::COOKIE);
        if let (Some(session), Some(view)) = (&mut self.session, view) {
            session.customer = customer_view::from_cookie(session, &view);
        }
        if let (None, Some(demo)) = (&self.session, &service.demo)
            && let Some(credential) = Credential::of_token(service, demo.token()).await?
        {
            let session = NewSession::open(service, &credential).await?;
            self.session = Session::find(service, &session.cookie).await?;
            self.demo_session = Some(session);
        }
        let flash = self.session.as_ref().zip(self.cookie(headers, flash::COOKIE));
        self.flash = flash.and_then(|(session, cookie)| Flash::from_cookie(session, &cookie));
        Ok(())
    }

    /// The page of the console that contains the form, if the request has sent one.
    pub fn form_page(&self) -> Option<&str> {
        (self.is_form && self.path.starts_with(&*self.base)).then_some(self.path.as_str())
    }

    /// The context of a page on which *Reload* sends the form again, instead of opening the form's page.
    pub fn repeating_on_reload(self) -> Self {
        Self { is_form: false, ..self }
    }

    /// The session that the browser sent, not one that a demo has just opened.
    pub fn own_session(&self) -> Option<&Session> {
        self.session.as_ref().filter(|_| self.demo_session.is_none())
    }

    /// The name of a cookie. Over https it has the prefix `__Host-`: browsers then accept the cookie only from this
    /// host, not from others of the same domain.
    fn cookie_name(&self, name: &str) -> String {
        if !self.is_https {
            return name.to_owned();
        }
        // Such a cookie is sent to the whole host, which may have other installations below other paths.
        let prefix = self.base.strip_suffix(CONSOLE_PATH).unwrap_or_default();
        let suffix: String = prefix.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '-' }).collect();
        format!("__Host-{name}{suffix}")
    }

    /// The value of a cookie in the request.
    fn cookie(&self, headers: &HeaderMap, name: &str) -> Option<String> {
        let name = self.cookie_name(name);
        // Other sites of the domain can add cookies with any bytes to the same header.
        let texts = headers.get_all(header::COOKIE).iter().map(|value| String::from_utf8_lossy(value.as_bytes()));
        let mut cookies = texts.flat_map(Cookie::split_parse_encoded).filter_map(Result::ok);
        cookies.find(|cookie| cookie.name() == name).map(|cookie| cookie.value().to_owned())
    }

    pub fn sets_cookie(&self, response: &Response, name: &str) -> bool {
        let name = self.cookie_name(name);
        let is_named = |value: &HeaderValue| {
            value.as_bytes().strip_prefix(name.as_bytes()).is_some_and(|rest| rest.starts_with(b"="))
        };
        response.headers().get_all(header::SET_COOKIE).iter().any(is_named)
    }

    /// Sets a cookie that scripts cannot read and that forms of other sites do not send. A lifetime of zero deletes it.
    ///
    /// Browsers send the cookies of a frame only if they allow it (`SameSite=None`). Such a cookie is partitioned: it
    /// belongs to the frames of one site, and is not sent anywhere else.
    pub fn set_cookie(&self, response: &mut Response, name: &str, value: &str, lifetime: Option<Duration>) {
        let path = if self.is_https { "/" } else { &*self.base };
        let mut cookie = Cookie::build((self.cookie_name(name), value)).path(path).http_only(true);
        cookie = match self.is_embedded && self.is_https {
            true => cookie.same_site(SameSite::None).secure(true).partitioned(true),
            false => cookie.same_site(SameSite::Lax).secure(self.is_https),
        };
        if let Some(lifetime) = lifetime {
            cookie = cookie.max_age(lifetime.try_into().unwrap_or(time::Duration::MAX));
        }
        // This never fails, because the encoded cookie only has characters that are valid in a header.
        if let Ok(value) = HeaderValue::try_from(cookie.build().encoded().to_string()) {
            response.headers_mut().append(header::SET_COOKIE, value);
        }
    }

    /// Redirects to a page of the console. The path is relative to the console's.
    pub fn redirect(&self, path: &str) -> Response {
        self.redirect_back(&format!("{}{path}", self.base))
    }

    /// Redirects to a full path that a form has sent. A path outside the console is replaced by the start page.
    pub fn redirect_back(&self, path: &str) -> Response {
        let below = path.strip_prefix(&*self.base);
        let is_console = below.is_some_and(|path| path.is_empty() || path.starts_with(['/', '?']));
        let path = if is_console { path } else { &self.base };
        let Ok(location) = HeaderValue::try_from(path) else { return self.redirect("") };
        // htmx would follow an HTTP redirect itself, and put the whole page into a fragment.
        if self.is_htmx {
            return [(HeaderName::from_static("hx-redirect"), location)].into_response();
        }
        (axum::http::StatusCode::SEE_OTHER, [(header::LOCATION, location)]).into_response()
    }
}
