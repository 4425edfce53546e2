//! Every front end names the state, the cause and the next step that the API has for an endpoint.

use serde_json::Value;

use super::{Findings, FrontEnds, between, words};

pub const ON_STAFF_PAGE: &str = "the staff's page has the state and the cause of the list";

pub async fn compare(site: &impl FrontEnds, workspace: &str, id: &str, runs_commands: bool, findings: &mut Findings) {
    let route = format!("/v1/workspaces/{workspace}/endpoints/{id}");
    let endpoint = site.json(&route).await;
    let report = &endpoint["report"];
    let state = report["state"].as_str().unwrap();
    let step = report["next_step"].as_str().unwrap_or_default();
    let mut claims: Vec<(&'static str, bool, String)> = Vec::new();

    let listed = site.rows(&format!("/v1/workspaces/{workspace}/endpoints")).await;
    let listed = &listed.iter().find(|other| other["id"] == id).unwrap()["report"];
    claims.push(("the API's list has the report of the endpoint", listed == report, listed.to_string()));
    let health = endpoint["health"]["state"].as_str().unwrap();
    let has_failed_attempt = endpoint["last_attempt"]["outcome"] == "failed";
    // A test does not count in `health`.
    let may_be_failed_test = state == "failing" && health == "ok" && !has_failed_attempt;
    let agrees = health_of(state).contains(&health) || may_be_failed_test;
    claims.push(("`health` agrees with the report", agrees, health.to_owned()));

    let page = site.read(&route.replacen("/v1", "/console", 1)).await.1;
    let story = between(&page, "<section class=\"story card ", "</section>").next().unwrap();
    let has_state =
        story.starts_with(&format!("{state}\"")) && page.contains(&format!("</bdi> <span class=\"state {state}\""));
    claims.push(("the overview's badge and headline have the state", has_state, text(story)));
    // A webhook that catches up soon is only told how late it is.
    if let Some(cause) = sentence_of_cause(report).filter(|_| state != "behind" || step == "speed_up") {
        claims.push(("the overview has the cause", text(story).contains(&cause), text(story)));
    }
    let button = main_button(story);
    let has_step = button.map_or(step.is_empty(), |button| buttons_of(step).iter().any(|it| button.starts_with(it)));
    claims.push(("the overview's main button is the next step", has_step || state == "excluding", text(story)));

    let list = site.read(&format!("/console/workspaces/{workspace}?query={id}")).await.1;
    let in_list = between(&list, "<td class=\"status\">", "</td>").next().unwrap();
    claims.push(("the list has the state", in_list.contains(&format!("state {state}\"")), in_list.to_owned()));
    // By rule 9, the button of a disabled webhook is *Enable*.
    let actions = text(between(&list, "<td class=\"acts\"", "<details").next().unwrap());
    let has_step = step.is_empty() || buttons_of(step).iter().any(|it| actions.contains(it));
    claims.push(("the list's button is the next step", has_step || endpoint["status"] != "enabled", actions));
    if has_failed_attempt && state != "healthy" || state.starts_with("disabled") || state == "dropped" {
        let staff = site.read("/console/trouble").await.1;
        let link = format!("/endpoints/{id}\"");
        let row = between(&staff, &link, "</tr>").next().unwrap_or_default();
        claims.push((ON_STAFF_PAGE, row.contains(in_list) || !needs_staff(state), row.to_owned()));
    }

    if runs_commands {
        let shown = site.output(&["endpoints", "show", "--workspace", workspace, id]).await;
        let line = |label| shown.lines().find_map(|line| line.strip_prefix(label)).unwrap_or_default().trim();
        let named = report["cause"].as_str().map_or(state.to_owned(), |cause| format!("{state} ({cause})"));
        let agrees = line("state ") == named && line("next step ") == step;
        claims.push(("`endpoints show` has the report", agrees, shown.clone()));
    }
    if let Some(mail) = site.mail(workspace, id).await {
        let has_cause = sentence_of_cause(report).is_none_or(|cause| mail.contains(&cause));
        claims.push(("an e-mail has the cause", has_cause, mail.clone()));
        let is_named = buttons_of(step).iter().any(|it| mail.contains(it));
        // Without a public URL there is no button, and a sentence says it.
        let is_said = match step {
            "resend" => mail.contains("open it to resend"),
            "speed_up" => mail.contains("also speed up the events"),
            _ => false,
        };
        // E-mails do not ask for the first test at a URL where nothing has failed.
        let is_first_test =
            step == "test" && report["cause"].is_null() && matches!(state, "new" | "healthy" | "dropped");
        let has_step = step.is_empty() || is_first_test || is_named || is_said;
        claims.push(("an e-mail has the next step", has_step, mail.clone()));
        claims.push((
            "only `resend` makes an e-mail ask for it",
            step == "resend" || !mail.contains("Resend the"),
            mail,
        ));
    }

    // A real service may have moved on.
    if site.json(&route).await == endpoint {
        for (promise, is_kept, said) in claims {
            findings.expect(promise, is_kept, || format!("{report}, but `{said}`"));
        }
    }
}

fn needs_staff(state: &str) -> bool {
    matches!(state, "failing" | "retrying" | "limited" | "dropped") || state.starts_with("disabled")
}

fn health_of(state: &str) -> &'static [&'static str] {
    match state {
        "failing" => &["failing"],
        "retrying" => &["retrying"],
        "limited" => &["paced"],
        "postponed" => &["postponed"],
        "behind" => &["behind", "paced", "starting"],
        "dropped" => &["ok", "behind", "paced", "starting"],
        "new" | "healthy" | "excluding" => &["ok", "paced", "starting"],
        _ => &["stopped", "recovering"],
    }
}

/// Pages and e-mails name the webhook that is to blame.
fn sentence_of_cause(report: &Value) -> Option<String> {
    let what = report["explanation"]["what"].as_str()?;
    Some(if report["cause"] == "shared_quota" { "of the failures, and this webhook only" } else { what }.to_owned())
}

/// How the labels of a step's buttons begin.
fn buttons_of(step: &str) -> &'static [&'static str] {
    match step {
        "test" => &["Test", "Send a test"],
        "change_url" => &["Change URL", "Paste a new URL"],
        "accept_status" => &["Count "],
        "change_format" => &["Send readable messages", "Send the"],
        "finish_rotation" => &["Finish rotation"],
        "set_rate" => &["Set a maximum rate"],
        "lower_rate" => &["Lower the maximum rate"],
        "speed_up" => &["Speed up deliveries"],
        "enable" => &["Enable", "Verify"],
        "resend" => &["Resend"],
        _ => &[],
    }
}

fn main_button(html: &str) -> Option<&str> {
    let at = html.find("class=\"button main").into_iter().chain(html.find("class=\"main\"")).min()?;
    between(&html[at..], ">", "<").next()
}

fn text(html: &str) -> String {
    words(html).replace("&#39;", "'").replace("&#34;", "\"")
}
