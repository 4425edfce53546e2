//! Writes the e-mail that asks the owner of an address to confirm it.
//!
//! It may reach a stranger, so it has no text that a customer can choose: not even the workspace's name or id. The page behind
//! the link names the workspace.

use askama::Template;
use recadero_core::reporting::notice::Notice;
use recadero_core::store::Result;
use recadero_core::store::notice_addresses::LINK_LIFETIME;
use recadero_texts::{Locale, Texts};

use super::email_body::ACCENT;
use super::{EmailBody, EmailWriter};

const DAY_SECONDS: u64 = 24 * 60 * 60;

#[derive(Template)]
#[template(path = "mail/confirmation.txt")]
struct Text<'a> {
    view: &'a View<'a>,
}

#[derive(Template)]
#[template(path = "mail/confirmation.html")]
struct Html<'a> {
    view: &'a View<'a>,
}

struct View<'a> {
    texts: &'static Texts,
    accent: &'a str,
    platform: &'a str,
    link: &'a str,
    lifetime_days: u64,
}

/// Returns the e-mail with its recipient. `None` if the address has been removed or confirmed, or has a later notice.
pub async fn write(writer: &EmailWriter, notice: &Notice) -> Result<Option<(Vec<String>, EmailBody)>> {
    const INFALLIBLE: &str = "templates of strings and numbers do not fail";
    let addresses = writer.store.notice_addresses(&notice.workspace).await?;
    let waiting = addresses.into_iter().find(|added| added.notice_id() == notice.id && !added.is_confirmed());
    let Some(added) = waiting else { return Ok(None) };
    let workspace = writer.store.workspace(&notice.workspace).await?.unwrap_or_default();
    let link = added.link();
    let view = &View {
        texts: Texts::of(Locale::of(added.locale.as_deref().unwrap_or(&workspace.locale))),
        accent: writer.policy.mail_accent.as_deref().unwrap_or(ACCENT),
        platform: &writer.platform,
        link: &link,
        lifetime_days: LINK_LIFETIME.as_secs() / DAY_SECONDS,
    };
    let body = EmailBody {
        subject: format!("{} ({})", view.texts.confirmation.title, view.platform),
        text: Text { view }.render().expect(INFALLIBLE),
        html: Html { view }.render().expect(INFALLIBLE),
        link: Some(link),
    };
    Ok(Some((vec![added.address], body)))
}
