//! The sentences of e-mails, in English and Spanish. A name in braces stands for a value.

use recadero_core::wording::Locale;

use super::occasion::Occasion;

type Text = &'static str;

/// The sentences in one language.
pub struct Texts {
    pub language: Text,
    /// The title, which begins the subject, and the first paragraph.
    pub opening: fn(Occasion) -> (Text, Text),
    /// The first paragraph if all webhooks of the workspace share the error quota.
    pub shared_quota: Text,
    pub shared_quota_warning: Text,
    /// The first paragraph if the certificate has been removed since.
    pub certificate_removed: Text,
    /// What introduces the webhook in a warning about a shared quota.
    pub most_failures: Text,
    pub last_failure_at: Text,
    pub deleted: Text,
    pub waiting: Text,
    pub waiting_note: Text,
    pub dropped: Text,
    pub dropped_note: Text,
    /// Dropped events that are no longer stored.
    pub gone: Text,
    pub gone_note: Text,
    pub fetch_gone: Text,
    pub what_happened: Text,
    pub likely_cause: Text,
    pub what_to_do: Text,
    pub answer_in_time: Text,
    pub catch_up: Text,
    pub then_enable: Text,
    pub enable_if_unintended: Text,
    pub with_dropped: Text,
    pub or_skip: Text,
    pub retried_at: Text,
    pub resend_dropped: Text,
    pub replace_certificate: Text,
    pub enabled_again: Text,
    pub disabled_again: Text,
    pub nothing_to_do: Text,
    pub enable_button: Text,
    pub dropped_button: Text,
    pub open_button: Text,
    /// Where the platform has its webhooks.
    pub path: Text,
    pub path_to_enable: Text,
    pub signatures: Text,
    pub failed_attempts: Text,
    pub last_failure: Text,
    pub others: Text,
    pub footer: Text,
}

impl Texts {
    pub fn of(locale: Locale) -> &'static Self {
        match locale {
            Locale::En => &ENGLISH,
            Locale::Es => &SPANISH,
        }
    }
}

static ENGLISH: Texts = Texts {
    language: "en",
    opening: |occasion| match occasion {
        Occasion::Quota => (
            "Webhook disabled",
            "We disabled this webhook in {workspace} on {at}, because more than {limit} delivery attempts failed within \
             {window}.",
        ),
        Occasion::Exhausted => (
            "Webhook disabled",
            "We disabled this webhook in {workspace} on {at}, because the last attempt to deliver an event failed. The \
             webhook is set to keep such an event, so it is still first in line.",
        ),
        Occasion::Gone => (
            "Webhook disabled",
            "We disabled this webhook in {workspace} on {at}, because your server answered with status 410 (Gone).",
        ),
        Occasion::Manual => ("Webhook disabled manually", "This webhook in {workspace} was disabled manually on {at}."),
        Occasion::Recovered => (
            "Webhook enabled again",
            "This webhook in {workspace} works again. It was disabled after failed deliveries. We tried it again, it \
             accepted an event on {at}, and we have enabled it.",
        ),
        Occasion::QuotaWarning => (
            "Webhook failing",
            "{failures} delivery attempts to this webhook in {workspace} failed within {window}. If there are more than \
             {limit}, we disable it. Its events then wait until you enable it again.",
        ),
        Occasion::Certificate => (
            "Client certificate expires soon",
            "The client certificate that we show the server of this webhook in {workspace} expires on {certificate_expires}.",
        ),
        Occasion::Dropping => (
            "Webhook missing events",
            "This webhook in {workspace} has missed events. We drop an event when its last attempt fails, or when it \
             cannot wait any longer, and do not send it again unless you ask.",
        ),
        Occasion::Expiring => (
            "Dropped events expire soon",
            "This webhook in {workspace} has missed events that we will soon delete. After that, they cannot be resent.",
        ),
        Occasion::Behind => (
            "Webhook falling behind",
            "This webhook in {workspace} gets events faster than its rate limit or your server takes them, and we are \
             running out of room for those that wait. If that continues, we delete the oldest ones. They cannot be resent.",
        ),
        Occasion::Evicted => (
            "Webhook missing events",
            "So many events were waiting for this webhook in {workspace} that we ran out of room. On {at}, we began to \
             delete the oldest ones. They cannot be resent, and more may follow while so many wait.",
        ),
    },
    shared_quota: "We disabled this webhook in {workspace} on {at}, because more than {limit} delivery attempts in the \
                   workspace failed within {window}.",
    shared_quota_warning: "{failures} delivery attempts to the webhooks of {workspace} failed within {window}. If there \
                           are more than {limit}, we disable the webhook that failed last. Its events then wait until you \
                           enable it again.",
    certificate_removed: "The client certificate that we show the server of this webhook in {workspace} expires soon.",
    most_failures: "This webhook failed most often:",
    last_failure_at: "The last of these failures, on {at}, was at this webhook:",
    deleted: "deleted since",
    waiting: "Waiting now",
    waiting_note: "Kept in order for up to {kept_for}, as long as there is room.",
    dropped: "Dropped",
    dropped_note: "You can resend all until {dropped_expire}, when the oldest expires.",
    what_happened: "What happened",
    likely_cause: "Likely cause",
    what_to_do: "What to do",
    answer_in_time: "Make sure that your server answers with status {success} within {timeout}.",
    catch_up: "Help the webhook catch up: raise its rate limit if it has one, make your server answer faster, or select \
               fewer events.",
    then_enable: "Nothing is sent to the webhook until you enable it. The waiting events then arrive in order.",
    enable_if_unintended: "If this was intended, nothing. Otherwise, enable the webhook: the waiting events then arrive \
                           in order.",
    with_dropped: "When you enable it, you can also get the dropped events.",
    or_skip: "If your server can never accept the first event, skip that event before you enable the webhook.",
    retried_at: "We also try it again automatically, next on {retried_at}, and enable it when it works.",
    resend_dropped: "Resend the dropped events that you need before they expire.",
    replace_certificate: "Before that, enter a new certificate in the settings of the webhook. Afterwards, your server may \
                          refuse its events.",
    enabled_again: "It has been enabled again since.",
    disabled_again: "It has been disabled again since.",
    gone: "No longer stored",
    gone_note: "These cannot be resent.",
    fetch_gone: "Check whether your system lacks data, and get it from {platform} in another way.",
    nothing_to_do: "You don't need to do anything.",
    enable_button: "Enable the webhook",
    dropped_button: "See the dropped events",
    open_button: "Open the webhook",
    path: "In {platform}, you find it under Settings → Integrations → Webhooks.",
    path_to_enable: "In {platform}, go to Settings → Integrations → Webhooks, and select Enable in the Action column.",
    signatures: "How to verify signatures",
    failed_attempts: "Latest failed attempts to this webhook",
    last_failure: "Last failure, on {failed_at}",
    others: "Other webhooks with failed attempts",
    footer: "{platform} · workspace {workspace_id}, webhook {endpoint_id}, notice {notice_id}",
};

static SPANISH: Texts = Texts {
    language: "es",
    opening: |occasion| match occasion {
        Occasion::Quota => (
            "Webhook deshabilitado",
            "Deshabilitamos este webhook de {workspace} el {at}, porque en {window} fallaron más de {limit} intentos de \
             entrega.",
        ),
        Occasion::Exhausted => (
            "Webhook deshabilitado",
            "Deshabilitamos este webhook de {workspace} el {at}, porque falló el último intento de entregar un evento. El \
             webhook está configurado para conservar ese evento, así que sigue siendo el primero de la cola.",
        ),
        Occasion::Gone => (
            "Webhook deshabilitado",
            "Deshabilitamos este webhook de {workspace} el {at}, porque tu servidor respondió con el código 410 (Gone).",
        ),
        Occasion::Manual => {
            ("Webhook deshabilitado manualmente", "Este webhook de {workspace} se deshabilitó manualmente el {at}.")
        }
        Occasion::Recovered => (
            "Webhook habilitado de nuevo",
            "Este webhook de {workspace} vuelve a funcionar. Estaba deshabilitado por fallos de entrega. Lo probamos de \
             nuevo, aceptó un evento el {at} y lo hemos habilitado.",
        ),
        Occasion::QuotaWarning => (
            "Webhook con fallos",
            "En {window} fallaron {failures} intentos de entrega a este webhook de {workspace}. Si superan los {limit}, \
             lo deshabilitaremos y sus eventos quedarán en espera hasta que vuelvas a habilitarlo.",
        ),
        Occasion::Certificate => (
            "El certificado de cliente caduca pronto",
            "El certificado de cliente que presentamos al servidor de este webhook de {workspace} caduca el \
             {certificate_expires}.",
        ),
        Occasion::Dropping => (
            "Webhook con eventos descartados",
            "Hay eventos que no han llegado a este webhook de {workspace}. Descartamos un evento cuando falla su último \
             intento o cuando no puede esperar más, y solo lo volvemos a enviar si lo pides.",
        ),
        Occasion::Expiring => (
            "Los eventos descartados caducan pronto",
            "Pronto eliminaremos eventos que no llegaron a este webhook de {workspace}. Después no podrás reenviarlos.",
        ),
        Occasion::Behind => (
            "Webhook con retraso",
            "Este webhook de {workspace} recibe más eventos de los que admiten su ritmo máximo o tu servidor, y \
             nos estamos quedando sin espacio para los que esperan. Si sigue así, eliminaremos los más antiguos y no \
             podrás reenviarlos.",
        ),
        Occasion::Evicted => (
            "Webhook con eventos eliminados",
            "Había tantos eventos en espera para este webhook de {workspace} que nos quedamos sin espacio. El {at} \
             empezamos a eliminar los más antiguos. No se pueden reenviar, y podríamos eliminar más mientras haya tantos \
             en espera.",
        ),
    },
    shared_quota: "Deshabilitamos este webhook de {workspace} el {at}, porque en {window} fallaron más de {limit} intentos \
                   de entrega del espacio de trabajo.",
    shared_quota_warning: "En {window} fallaron {failures} intentos de entrega a los webhooks de {workspace}. Si superan \
                           los {limit}, deshabilitaremos el último webhook que haya fallado y sus eventos quedarán en \
                           espera hasta que vuelvas a habilitarlo.",
    certificate_removed: "El certificado de cliente que presentamos al servidor de este webhook de {workspace} caduca pronto.",
    most_failures: "Este es el webhook que más ha fallado:",
    last_failure_at: "El último de esos fallos, el {at}, se produjo en este webhook:",
    deleted: "eliminado después",
    waiting: "En espera ahora",
    waiting_note: "Se conservan en orden hasta {kept_for}, mientras haya espacio.",
    dropped: "Descartados",
    dropped_note: "Puedes reenviarlos todos hasta el {dropped_expire}, cuando caduca el más antiguo.",
    what_happened: "Qué pasó",
    likely_cause: "Causa probable",
    what_to_do: "Qué hacer",
    answer_in_time: "Asegúrate de que tu servidor responda con el código {success} en un máximo de {timeout}.",
    catch_up: "Ayuda al webhook a ponerse al día: sube su ritmo máximo si lo tiene, haz que tu servidor responda \
               más rápido o selecciona menos eventos.",
    then_enable: "No enviaremos nada al webhook hasta que lo habilites. Entonces llegarán en orden los eventos en espera.",
    enable_if_unintended: "Si fue intencional, nada. Si no, habilita el webhook y llegarán en orden los eventos en espera.",
    with_dropped: "Al habilitarlo también puedes recuperar los eventos descartados.",
    or_skip: "Si tu servidor nunca va a aceptar el primer evento, omítelo antes de habilitar el webhook.",
    retried_at: "También lo probaremos de nuevo automáticamente, la próxima vez el {retried_at}, y lo habilitaremos cuando \
                 funcione.",
    resend_dropped: "Reenvía los eventos descartados que necesites antes de que caduquen.",
    replace_certificate: "Antes de esa fecha, introduce un certificado nuevo en la configuración del webhook. Después, tu \
                          servidor podría rechazar los eventos.",
    enabled_again: "Ya se volvió a habilitar.",
    disabled_again: "Después se volvió a deshabilitar.",
    gone: "Ya no se conservan",
    gone_note: "No se pueden reenviar.",
    fetch_gone: "Comprueba si a tu sistema le faltan datos y obtenlos de {platform} por otra vía.",
    nothing_to_do: "No tienes que hacer nada.",
    enable_button: "Habilitar el webhook",
    dropped_button: "Ver los eventos descartados",
    open_button: "Abrir el webhook",
    path: "En {platform}, lo encuentras en Ajustes → Integraciones → Webhooks.",
    path_to_enable: "En {platform}, ve a Ajustes → Integraciones → Webhooks y selecciona Habilitar en la columna Acción.",
    signatures: "Cómo verificar las firmas",
    failed_attempts: "Últimos intentos fallidos de este webhook",
    last_failure: "Último fallo, el {failed_at}",
    others: "Otros webhooks con intentos fallidos",
    footer: "{platform} · espacio de trabajo {workspace_id}, webhook {endpoint_id}, aviso {notice_id}",
};

/// Replaces the names in braces. It reads the sentence once, so braces in a value stay as they are.
pub fn fill(sentence: &str, values: &[(&str, String)]) -> String {
    let mut parts = sentence.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (name, rest) = part.split_once('}').unwrap_or((part, ""));
        filled += values.iter().find(|(known, _)| *known == name).map_or(name, |(_, value)| value);
        filled += rest;
    }
    filled
}
