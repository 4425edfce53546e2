//! Errors and results of forms in the console, in the language of the page.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;

use crate::console::{Browser, location};
use crate::service::{Service, StoreKind, TOKEN};

promises!(
    error_pages_are_translated_into_spanish,
    form_errors_are_translated_into_spanish,
    results_of_forms_are_translated_into_spanish,
    opening_the_url_of_a_form_directly_returns_405,
    the_language_switch_returns_to_the_page_of_a_refused_form,
    all_invalid_fields_are_reported_at_once,
);

const WEBHOOKS: &str = "/console/workspaces/acme";
const SPANISH: &str = "Accept-Language: es\r\n";

async fn error_pages_are_translated_into_spanish(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "waiting").await;
    service.append(&endpoint, "done").await;
    let console_path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let mut reader = Browser::of(&service, "acme", true).await;
    let reader_page = reader.get(WEBHOOKS).await;
    let page = browser.get(&format!("{console_path}/rotate-secret")).await;
    browser.headers = SPANISH.to_owned();
    reader.headers = SPANISH.to_owned();
    let mut responses = Vec::new();
    for (path, status, words) in [
        ("/console/no/such/page".to_owned(), 404, "Esta página no existe."),
        (format!("{WEBHOOKS}/endpoints/ep_none"), 404, "Este webhook no existe o se ha eliminado."),
        (format!("{console_path}/events/none"), 404, "El registro conserva los eventos hasta 7 d."),
        (format!("{console_path}/attempts?cursor=x"), 422, "La dirección de esta página no es válida."),
        (format!("{console_path}/attempts?a=1&a=2"), 422, "La dirección de esta página no es válida."),
        ("/console/workspaces/other".to_owned(), 403, "No tienes acceso a este espacio de trabajo."),
        ("/console/workspaces/%20".to_owned(), 422, "El ID de un espacio de trabajo"),
        ("/console/workspaces".to_owned(), 403, "Solo los administradores tienen acceso."),
        (format!("{console_path}/replay?since=ayer"), 422, "Introduce una fecha y hora"),
        (format!("{console_path}/replay/cancel"), 405, "Esta página no se puede abrir directamente."),
    ] {
        responses.push((browser.get(&path).await, status, words));
    }
    let mut visitor = Browser::new(&service);
    visitor.headers = SPANISH.to_owned();
    responses.push((visitor.get("/console/enter?code=x").await, 401, "Este enlace ha caducado o ya se ha utilizado."));
    for (path, fields, status, words) in [
        ("test", vec![("event_type", "no.such")], 422, "No hay ningún evento de muestra del tipo no.such."),
        ("events/waiting/resend", vec![], 409, "Este evento ya está en cola."),
        ("events/none/resend", vec![], 409, "su cuerpo ya no se conserva"),
        ("replay", vec![("since", "ayer"), ("confirmed", "1")], 422, "Introduce una fecha y hora"),
    ] {
        responses.push((browser.send(&page, &format!("{console_path}/{path}"), &fields).await, status, words));
    }
    responses.push((
        browser.post(&format!("{console_path}/disable"), &[]).await,
        403,
        "Este formulario se abrió en otra sesión.",
    ));
    responses.push((
        reader.send(&reader_page, &format!("{console_path}/disable"), &[]).await,
        403,
        "Tienes acceso de solo lectura.",
    ));
    let large = "x".repeat(70 << 10);
    responses.push((
        browser.send(&page, &format!("{console_path}/disable"), &[("x", &large)]).await,
        413,
        "El formulario ocupa más de 64 KB",
    ));
    browser.headers = format!("{SPANISH}Sec-Fetch-Site: cross-site\r\n");
    responses.push((
        browser.send(&page, &format!("{console_path}/disable"), &[]).await,
        403,
        "Este formulario se envió desde otro sitio web.",
    ));
    browser.headers = SPANISH.to_owned();
    service.put("/v1/workspaces/acme", r#"{"plan": "starter"}"#).await;
    responses.push((
        browser.get(&format!("{WEBHOOKS}/endpoints/new")).await,
        403,
        "El plan starter no incluye webhooks. Están disponibles en: Avanzado, Enterprise.",
    ));
    let mut visitor = Browser::new(&service);
    visitor.headers = SPANISH.to_owned();
    responses.push((visitor.post("/console/sign-in", &[("token", "x")]).await, 401, "Token no válido o caducado"));
    for (response, status, words) in responses {
        assert_eq!(response.status, status, "{words}: {response:?}");
        assert!(response.text.contains(words) && response.text.contains("<html lang=\"es\">"), "{words}: {response:?}");
        assert!(!response.text.contains("lang=\"en\" role=\"alert\""), "{response:?}");
        assert!(
            response.head.contains("content-security-policy") && response.head.contains("no-store"),
            "{response:?}"
        );
    }
}

async fn form_errors_are_translated_into_spanish(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    browser.headers = SPANISH.to_owned();
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    let valid_url = ("url", "https://r.example/");
    let description = "x".repeat(501);
    for (fields, words) in [
        (vec![("url", "http://r.example/"), ("events", "*")], "La URL debe empezar por https://."),
        (vec![("url", "https://10.0.0.1/"), ("events", "*")], "Solo se pueden enviar eventos a direcciones públicas."),
        (vec![("url", "https://r.example/#a"), ("events", "*")], "La URL no puede contener un fragmento"),
        (vec![("url", "https://r.\u{1}example/"), ("events", "*")], "Elimina los caracteres de control."),
        (vec![("url", ""), ("events", "*")], "Introduce una URL completa"),
        (vec![("url", "r.example/hook"), ("events", "*")], "La URL debe empezar por https://."),
        (vec![("url", "https://"), ("events", "*")], "Introduce una URL completa"),
        (vec![("url", "https://r exa.mple/"), ("events", "*")], "El nombre de host no puede contener espacios."),
        (
            vec![("url", "https://r.example:0/"), ("events", "*")],
            "El puerto 0 no está permitido. Puertos permitidos: del 1 al 65535.",
        ),
        (vec![("url", "https://r.example:99999/"), ("events", "*")], "El puerto debe ser un número del 1 al 65535."),
        (vec![("url", "https://r.example/#a"), ("events", "*")], "La URL no puede contener un fragmento"),
        (vec![valid_url], "Selecciona al menos un evento."),
        (vec![valid_url, ("events", "no.such")], "El tipo de evento no.such no existe."),
        (vec![valid_url, ("events", "*"), ("lanes", "65")], "Introduce un número del 1 al 64."),
        (
            vec![valid_url, ("events", "*"), ("description", &description)],
            "Usa como máximo 500 caracteres. Has introducido 501.",
        ),
        (
            vec![valid_url, ("events", "*"), ("headers", "no colon")],
            "Introduce un encabezado por línea, como Nombre: valor.",
        ),
        (
            vec![valid_url, ("events", "*"), ("headers", "user-agent: me")],
            "Recadero establece el encabezado user-agent.",
        ),
    ] {
        let refused = browser.send(&form, &new, &fields).await;
        assert!(refused.status == 422 && refused.text.contains(words), "{words}: {refused:?}");
    }
    let checked =
        browser.send(&form, &format!("{WEBHOOKS}/endpoints/check"), &[("url", "https://a:b@r.example/")]).await;
    assert!(checked.text.contains("La URL no puede contener usuario ni contraseña."), "{checked:?}");
}

async fn results_of_forms_are_translated_into_spanish(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let console_path = endpoint.replace("/v1", "/console");
    service.append(&endpoint, "1").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.append(&endpoint, "2").await;
    let mut browser = Browser::of(&service, "acme", false).await;
    browser.headers = SPANISH.to_owned();
    let page = browser.get(&console_path).await;
    service.pass(Duration::from_secs(150));
    let tested =
        browser.send_and_follow(&page, &format!("{console_path}/test"), &[("event_type", "comment.created")]).await;
    assert!(tested.text.contains("Evento de prueba entregado"), "{tested:?}");
    for (path, fields, words) in [
        ("disable", vec![], "Webhook deshabilitado."),
        ("enable", vec![("backlog", "discard")], "Webhook habilitado. 1 evento descartado."),
        ("events/1/resend", vec![], "El evento se reenviará."),
        ("replay", vec![("state", "dropped"), ("confirmed", "1")], "Se ha iniciado el reenvío de 1 evento."),
        ("delete", vec![], "Webhook eliminado. 1 evento descartado."),
    ] {
        let done = browser.send(&page, &format!("{console_path}/{path}"), &fields).await;
        let response = browser.get(location(&done)).await.text;
        assert!(response.contains(words), "{words}: {response}");
        if path == "events/1/resend" {
            service.pass(Duration::from_secs(150));
            let response = browser.get(&console_path).await.text;
            assert!(response.contains("El más antiguo: <time") && response.contains(">2 min</time>"), "{response}");
        }
    }
}

async fn opening_the_url_of_a_form_directly_returns_405(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let response = browser.get(&format!("{endpoint}/replay/cancel")).await;
    assert!(response.status == 405 && response.text.contains("This page cannot be opened directly."), "{response:?}");
    let api = service.put("/v1/event-types", "{}").await;
    assert_eq!(api.status, 405);
    assert!(api.head.contains("application/problem+json"), "{api:?}");
}

async fn the_language_switch_returns_to_the_page_of_a_refused_form(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await.replace("/v1", "/console");
    let mut browser = Browser::new(&service);
    browser.post("/console/sign-in", &[("token", TOKEN)]).await;
    let page = browser.get(&endpoint).await;
    for (referer, back) in [
        (format!("Referer: https://hooks.example{endpoint}?still=1\r\n"), format!("{endpoint}?still=1")),
        (String::new(), format!("{endpoint}/speed-up")),
    ] {
        browser.headers = referer;
        let refused = browser.send(&page, &format!("{endpoint}/speed-up"), &[("lanes", "many")]).await;
        assert_eq!(refused.status, 422, "{refused:?}");
        assert!(refused.text.contains(&format!("name=\"back\" value=\"{back}\"")), "{back}: {refused:?}");
    }
}

async fn all_invalid_fields_are_reported_at_once(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let fields = [
        ("url", "http://r.example/"),
        ("lanes", "65"),
        ("condition/message.sent/pattern", "{"),
        ("rate_events", "0"),
        ("auth_type", "basic"),
        ("auth_username", "a:b"),
        ("headers", "no colon"),
    ];
    let names = ["url", "events", "condition/message.sent/pattern", "lanes", "rate_events", "auth_username", "headers"];
    for form in [format!("{WEBHOOKS}/endpoints/new"), format!("{}/edit", endpoint.replace("/v1", "/console"))] {
        let page = browser.get(&form).await;
        let key = page.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
        let refused = browser.send(&page, &form, &[&fields[..], &[("key", key)]].concat()).await;
        assert_eq!(refused.status, 422, "{refused:?}");
        let (summary, form) = refused.text.split_once("<form class=\"card webhook-form\"").unwrap();
        assert!(summary.contains("The webhook was not saved. Fix 7 errors:"), "{summary}");
        let links: Vec<_> = summary.split("<li><a href=\"#").skip(1).map(|it| it.split('"').next().unwrap()).collect();
        assert_eq!(links, names, "the errors are in the order of the fields");
        for name in names {
            assert!(form.contains(&format!("id=\"{name}\"")), "{name}: {form}");
        }
        assert_eq!(form.matches("class=\"field-error\"").count(), names.len(), "{form}");
    }

    let body = r#"{"url":"http://r.example/","events":[],"lanes":65}"#;
    for refused in [service.post(crate::ENDPOINTS, body).await, service.patch(&endpoint, body).await] {
        assert!(refused.problem().starts_with("422 invalid_url url: "), "{refused:?}");
        let errors = refused.body["errors"].as_array().unwrap();
        let names: Vec<_> = errors.iter().map(|error| format!("{} {}", error["code"], error["field"])).collect();
        let expected = [r#""invalid_url" "url""#, r#""invalid_body" "events""#, r#""invalid_body" "lanes""#];
        assert_eq!(names, expected, "{refused:?}");
    }
    let one = service.patch(&endpoint, r#"{"lanes":65}"#).await;
    assert_eq!(one.body.get("errors"), None, "{one:?}");
}
