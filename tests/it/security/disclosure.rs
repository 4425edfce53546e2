//! Who sees which secret. Each secret is a distinct text, and the receiver repeats its whole request.
//!
//! Every kind of token uses every operation of the OpenAPI document, the console's pages and the commands. What it has seen
//! must be exactly what [`TABLE`] says, so the test also fails if it misses the place that shows a secret.

mod pages;
mod routes;
mod site;

use std::collections::BTreeMap;

use serde_json::{Value, json};

use self::Right::{Export, Payloads, Write};
use self::site::Site;
use crate::rig::recadero::{ADMIN_TOKEN, run};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Secret {
    UrlPath,
    UrlQuery,
    Payload,
    ResponseBody,
    ResponseHeader,
    SigningKey,
    Signature,
    CustomHeader,
    Password,
    ClientPassword,
    PrivateKey,
    AccessToken,
    NoticeUrl,
}

#[derive(Clone, Copy, PartialEq, Debug)]
enum Right {
    /// The scope `endpoints:write`.
    Write,
    /// The scope `payloads:read`.
    Payloads,
    /// An administrator asks for an export.
    Export,
}

/// The rights that it takes to see each secret. `None` if nobody sees it. `security.md` has this table in words.
const TABLE: [(Secret, Option<&[Right]>); 13] = [
    (Secret::UrlPath, Some(&[Write])),
    (Secret::UrlQuery, Some(&[Write])),
    (Secret::SigningKey, Some(&[Write])),
    (Secret::Payload, Some(&[Payloads])),
    (Secret::ResponseBody, Some(&[Payloads])),
    (Secret::ResponseHeader, Some(&[Payloads])),
    (Secret::Signature, Some(&[Write, Payloads])),
    (Secret::CustomHeader, Some(&[Export])),
    (Secret::Password, Some(&[Export])),
    (Secret::ClientPassword, Some(&[Export])),
    (Secret::PrivateKey, Some(&[Export])),
    (Secret::AccessToken, None),
    (Secret::NoticeUrl, None),
];

/// Somebody with a token, and all that they were shown.
struct Viewer {
    name: String,
    rights: &'static [Right],
    token: String,
    /// The link that opens a session, if the token does not.
    console_url: Option<String>,
    /// Texts by the place that has shown them.
    seen: Vec<(String, String)>,
}

async fn viewers(site: &Site) -> Vec<Viewer> {
    let (workspace, staff) = ("/v1/workspaces/acme/tokens", "/v1/staff-tokens");
    let kinds: [(&str, Value, &[Right]); 10] = [
        (workspace, json!({"scopes": ["events:publish"]}), &[]),
        (workspace, json!({"scopes": ["endpoints:read"]}), &[]),
        (workspace, json!({"scopes": ["payloads:read"]}), &[Payloads]),
        (workspace, json!({"read_only": true}), &[Payloads]),
        (workspace, json!({"scopes": ["endpoints:write"]}), &[Write]),
        (workspace, json!({}), &[Write, Payloads]),
        (staff, json!({"name": "n"}), &[]),
        (staff, json!({"name": "n", "scopes": ["endpoints:read", "payloads:read"]}), &[Payloads]),
        (staff, json!({"name": "n", "scopes": ["endpoints:write"]}), &[Write]),
        (staff, json!({"name": "n", "scopes": ["endpoints:write", "payloads:read"]}), &[Write, Payloads]),
    ];
    let mut viewers = Vec::new();
    for (path, settings, rights) in kinds {
        let created = site.service.call("POST", path, settings.clone()).await;
        let token = created["token"].as_str().unwrap().to_owned();
        let console_url = created["console_url"].as_str().map(str::to_owned);
        viewers.push(Viewer { name: format!("{path} {settings}"), rights, token, console_url, seen: Vec::new() });
    }
    viewers.push(administrator("an administrator", &[Write, Payloads]));
    viewers
}

fn administrator(name: &str, rights: &'static [Right]) -> Viewer {
    Viewer { name: name.to_owned(), rights, token: ADMIN_TOKEN.to_owned(), console_url: None, seen: Vec::new() }
}

async fn staff_in_customer_view(site: &Site, scopes: Value, rights: &'static [Right]) -> Viewer {
    let created = site.service.call("POST", "/v1/staff-tokens", json!({"name": "n", "scopes": scopes})).await;
    let token = created["token"].as_str().unwrap().to_owned();
    let name = format!("staff with {scopes} in the customer's view");
    Viewer { name, rights, token, console_url: None, seen: Vec::new() }
}

async fn command(site: &Site, token: &str, line: &str) -> (String, String) {
    let url = site.service.process.http();
    let arguments: Vec<_> = line.split(' ').collect();
    let (status, output) = run(&arguments, &[("RECADERO_API_URL", &url), ("RECADERO_API_TOKEN", token)]).await;
    assert!(status < 2, "recadero {line}: {output}");
    (format!("recadero {line}"), output)
}

async fn run_commands(site: &Site, viewer: &mut Viewer) {
    let endpoint = &site.endpoints[0].id;
    for line in [
        "workspaces show acme",
        "endpoints list",
        "endpoints list --workspace acme --json",
        "endpoints export",
        &format!("endpoints show --workspace acme {endpoint}"),
        &format!("endpoints replay --workspace acme {endpoint} --dry-run --json"),
        "events list --workspace acme --json --payloads",
        "events show --workspace acme e1",
        &format!("events show --workspace acme e1 --endpoint {endpoint}"),
    ] {
        viewer.seen.push(command(site, &viewer.token, line).await);
    }
}

/// The secrets in these texts, each with the first place that has it.
fn secrets_in(site: &Site, texts: &[(String, String)]) -> BTreeMap<Secret, String> {
    let mut found = BTreeMap::new();
    for (place, text) in texts {
        for (secret, _) in site.markers.iter().filter(|(_, marker)| text.contains(marker)) {
            found.entry(*secret).or_insert_with(|| place.clone());
        }
    }
    found
}

fn differences_from_table(site: &Site, viewer: &Viewer) -> Vec<String> {
    let found = secrets_in(site, &viewer.seen);
    let mut differences = Vec::new();
    for (secret, needs) in TABLE {
        let may_see = needs.is_some_and(|needs| needs.iter().all(|right| viewer.rights.contains(right)));
        match (found.get(&secret), may_see) {
            (Some(place), false) => differences.push(format!("{} sees {secret:?} in {place}", viewer.name)),
            (None, true) => differences.push(format!("{} never sees {secret:?}", viewer.name)),
            _ => {}
        }
    }
    differences
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_secret_or_a_payload_is_shown_only_to_those_who_may_see_it() {
    let mut site = Site::start().await;
    let mut viewers = viewers(&site).await;
    let mut customer_views = [
        administrator("an administrator in the customer's view", &[Payloads]),
        staff_in_customer_view(&site, json!(["endpoints:read"]), &[]).await,
        staff_in_customer_view(&site, json!(["endpoints:write"]), &[]).await,
        staff_in_customer_view(&site, json!(["endpoints:write", "payloads:read"]), &[Payloads]).await,
    ];

    let paths = pages::all(&site).await;
    for viewer in &mut customer_views {
        pages::read_as_customer(&site, viewer, &paths).await;
    }
    for viewer in &mut viewers {
        pages::read(&site, viewer, &paths).await;
        run_commands(&site, viewer).await;
    }
    let export = secrets_in(&site, &[command(&site, ADMIN_TOKEN, "endpoints export --with-secrets").await]);
    let archive = secrets_in(&site, &[site.archive().await]);
    routes::use_all(&site, &mut viewers).await;
    let sent_out = site.sent_out().await;

    viewers.extend(customer_views);
    let mut differences: Vec<_> = viewers.iter().flat_map(|viewer| differences_from_table(&site, viewer)).collect();
    differences.extend(secrets_in(&site, &sent_out).iter().map(|(secret, place)| format!("{place} has {secret:?}")));
    for (secret, needs) in TABLE {
        let is_exported = matches!(needs, Some([Write] | [Export]));
        if export.contains_key(&secret) != is_exported {
            differences.push(format!("{secret:?} in the export: {}", !is_exported));
        }
    }
    let in_responses =
        [Secret::UrlPath, Secret::UrlQuery, Secret::Payload, Secret::ResponseBody, Secret::ResponseHeader];
    if !archive.keys().eq(&in_responses) {
        differences.push(format!("the archive has {:?}", archive.keys()));
    }
    assert!(differences.is_empty(), "{differences:#?}");
}
