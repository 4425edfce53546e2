//! Advice for a user who enters a URL such as `http://localhost:3000`. Deliveries cannot reach the user's computer, so the
//! form suggests `recadero listen` or a tunnel.

use std::net::{IpAddr, Ipv4Addr};

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::request::fields;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;
use url::{Host, Url};

use crate::texts::{Text, Texts};
use crate::widgets::shell::quote;

#[derive(Template)]
#[template(
    source = r#"<span class="local">{{ advice }}{% if let Some(command) = command %} <code dir="ltr" translate="no">{{ command }}</code>{% endif %}</span>"#,
    ext = "html"
)]
pub struct LocalUrl {
    advice: Text,
    command: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for LocalUrl {}

impl LocalUrl {
    /// `None` for other URLs, and if the operator allows local receivers.
    pub async fn find(
        service: &Service,
        texts: &Texts,
        workspace: &WorkspaceId,
        typed: &str,
    ) -> Result<Option<Self>, Problem> {
        let Some((url, address)) = parse(typed) else { return Ok(None) };
        if service.guard.check_ip(address).is_ok() {
            return Ok(None);
        }
        // The command follows the workspace's log, and sends the payloads that it has.
        if !service.logs_payloads(workspace).await? {
            return Ok(Some(Self { advice: texts.endpoint_form.local_tunnel, command: None }));
        }
        let api = service.public_url.as_ref().map_or("URL", |url| url.as_str().trim_end_matches('/'));
        let [workspace, url, api] = [workspace.as_str(), url.as_str(), api].map(quote);
        let command =
            format!("recadero listen --workspace {workspace} --forward {url} --api-url {api} --api-token TOKEN");
        Ok(Some(Self { advice: texts.endpoint_form.local_listen, command: Some(command) }))
    }
}

/// Refuses a URL with the host `localhost` if `127.0.0.1` is forbidden. The API's own check can accept such a URL, because
/// that check does not resolve host names.
pub fn check_name(service: &Service, typed: &str) -> Result<(), Problem> {
    if let Some((mut url, address)) = parse(typed)
        && fields::url(&service.guard, typed).is_ok()
        && service.guard.check_ip(address).is_err()
        && url.set_ip_host(address).is_ok()
    {
        fields::url(&service.guard, url.as_str())?;
    }
    Ok(())
}

/// A local URL, which may lack its scheme, and its address.
fn parse(typed: &str) -> Option<(Url, IpAddr)> {
    let whole = if typed.contains("://") { typed.to_owned() } else { format!("http://{typed}") };
    let url = Url::parse(&whole).ok()?;
    let address: IpAddr = match url.host()? {
        Host::Domain(name) if name.trim_end_matches('.').rsplit('.').next() == Some("localhost") => {
            Ipv4Addr::LOCALHOST.into()
        }
        Host::Domain(_) => return None,
        Host::Ipv4(address) => address.into(),
        Host::Ipv6(address) => address.into(),
    };
    (address.is_loopback() || address.is_unspecified()).then_some((url, address))
}
