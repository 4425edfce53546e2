//! The texts about a webhook: its state, its settings, and what is asked before it changes.

use crate::Text;
use recadero_core::report::state::StateName;
use recadero_core::settings::success::SuccessRule;

use crate::Locale::En;
use crate::{count, plan_names};

texts! {
    /// States of a webhook, and their causes.
    State {
        label(state: StateName) -> Text {
            match state {
                StateName::New => { en: "New", es: "Nuevo" }
                StateName::Healthy => { en: "Healthy", es: "Operativo" }
                StateName::Behind => { en: "Behind", es: "Atrasado" }
                StateName::Limited => { en: "Rate limited", es: "Ritmo limitado" }
                StateName::Dropped => { en: "Events missing", es: "Faltan eventos" }
                StateName::Excluding => { en: "Check conditions", es: "Revisar condiciones" }
                StateName::Postponed => { en: "Delayed", es: "Con retraso" }
                StateName::Retrying => { en: "Retrying", es: "Reintentando" }
                StateName::Failing => { en: "Failing", es: "Con fallos" }
                StateName::DisabledAutomatically => { en: "Disabled automatically", es: "Deshabilitado automáticamente" }
                StateName::DisabledManually => { en: "Disabled manually", es: "Deshabilitado manualmente" }
                StateName::Unverified => { en: "Waiting for verification", es: "Pendiente de verificación" }
                StateName::Paused => { en: "Paused", es: "En pausa" }
            }
        }
        no_attempts { en: "No events yet", es: "Aún sin eventos" }
        by_quota { en: "Too many failures", es: "Demasiados fallos" }
        by_sibling { en: "Failures of another webhook", es: "Fallos de otro webhook" }
        /// The same with the name of that webhook.
        by_named_sibling(name: &str) { en: format!("Failures of {name}"), es: format!("Fallos de {name}") }
        by_interception { en: "Events probably do not arrive", es: "Es probable que los eventos no lleguen" }
        by_chat_limit { en: "More events than the channel takes", es: "Más eventos de los que admite el canal" }
        by_rate { en: "Its maximum rate", es: "Su ritmo máximo" }
        by_slow_receiver { en: "Slow responses", es: "Respuestas lentas" }
        by_platform { en: "A problem on the platform's side", es: "Un problema de la plataforma" }
        by_429 { en: "HTTP 429", es: "HTTP 429" }
        by_gone { en: "HTTP 410 Gone", es: "HTTP 410 Gone" }
        by_event { en: "An event failed every attempt", es: "Un evento agotó sus intentos" }
        not_in_plan { en: "Webhooks are not in your plan", es: "Tu plan no incluye webhooks" }
        last_delivery { en: "Last delivery", es: "Última entrega" }
        /// What a screen reader says when the state changes.
        changed(state: &str) { en: format!("Status changed: {state}"), es: format!("Nuevo estado: {state}") }
    }

    /// The list of a workspace's webhooks.
    Webhooks {
        // The platform's help article names these two buttons.
        add { en: "Add Webhook", es: "Añadir webhook" }
        connect { en: "Connect", es: "Conectar" }
        search_label {
            en: "URL, description, event ID or contact ID",
            es: "URL, descripción, ID de evento o de contacto",
        }
        /// Unfolds the search of a short list.
        find { en: "Find an event or a contact", es: "Buscar un evento o un contacto" }
        total(total: usize) {
            en: count(total as u64, "webhook", "webhooks"),
            es: count(total as u64, "webhook", "webhooks"),
        }
        matches(matches: usize, total: usize) {
            en: format!("{matches} of {}", count(total as u64, "webhook", "webhooks")),
            es: format!("{matches} de {}", count(total as u64, "webhook", "webhooks")),
        }
        no_matches { en: "No webhooks match these filters", es: "Ningún webhook coincide" }
        last_24_hours { en: "Last 24 hours", es: "Últimas 24 horas" }
        response_time { en: "Response time", es: "Tiempo de respuesta" }
        and_more(names: &str, more: usize) {
            en: format!("{names} and {more} more"),
            es: format!("{names} y {more} más"),
        }
        test { en: "Test", es: "Probar" }
        intro {
            en: "Webhooks tell your own systems at once when a contact, a message or a conversation changes.",
            es: "Los webhooks avisan al instante a tus sistemas cuando cambia un contacto, un mensaje o una \
                 conversación.",
        }
        available_plans(plans: &str) {
            en: format!("Webhooks are available on these plans: {plans}."),
            es: format!("Los webhooks están disponibles en estos planes: {}.", plan_names(plans)),
        }
        not_in_plan { en: "This plan does not include webhooks", es: "Este plan no incluye webhooks" }
        current_plan(plan: &str) {
            match plan {
                crate::NO_PLAN => { en: "This workspace has no plan.", es: "Este espacio de trabajo no tiene ningún plan." }
                _ => {
                    en: format!("This workspace is on the {plan} plan."),
                    es: format!("Este espacio de trabajo tiene el plan {}.", plan_names(plan)),
                }
            }
        }
        /// For staff, who can open any id.
        unknown_workspace {
            en: "No workspace with this ID has settings or webhooks. Check the ID.",
            es: "Ningún espacio de trabajo con este ID tiene ajustes ni webhooks. Comprueba el ID.",
        }
        paused_by_plan {
            en: "Your webhooks are paused. They receive no new events. Queued events are delivered in order once your \
                 plan includes webhooks again.",
            es: "Tus webhooks están en pausa. No reciben eventos nuevos. Los eventos en cola se entregarán en orden \
                 cuando tu plan vuelve a incluir webhooks.",
        }
    }

    Test {
        intro {
            en: "Sends a signed sample with invented data to your endpoint, with the header X-Webhook-Test: true. It \
                 does not wait for other events, and a failure does not count towards the error quota.",
            es: "Envía a tu endpoint una muestra firmada con datos inventados y el encabezado X-Webhook-Test: true. No \
                 espera a otros eventos, y un fallo no cuenta para la cuota de errores.",
        }
        edit_sample { en: "Edit the sample event", es: "Editar el evento de muestra" }
        send { en: "Send test event", es: "Enviar evento de prueba" }
        delivered(ms: u64) {
            en: format!("Test event delivered in {ms} ms."),
            es: format!("Evento de prueba entregado en {ms} ms."),
        }
        failed(error: &str, ms: u64) {
            en: format!("Test event failed after {ms} ms: {error}."),
            es: format!("El evento de prueba ha fallado tras {ms} ms: {error}."),
        }
        not_an_object {
            en: "The event was not sent: it must be a JSON object.",
            es: "El evento no se ha enviado: debe ser un objeto JSON.",
        }
    }

    /// The settings of a webhook.
    Settings {
        title { en: "Settings", es: "Ajustes" }
        id { en: "ID", es: "ID" }
        external_id { en: "External ID", es: "ID externo" }
        success { en: "Statuses that count as delivered", es: "Estados que cuentan como entregado" }
        statuses(rule: SuccessRule) { en: rule.in_words("200–299", "or"), es: rule.in_words("200–299", "o") }
        delivery { en: "Delivery", es: "Entrega" }
        changed { en: "Last changed", es: "Último cambio" }
        remove { en: "Disable or delete", es: "Deshabilitar o eliminar" }
        disable_hint {
            en: "A disabled webhook sends nothing. Its events wait in the queue.",
            es: "Un webhook deshabilitado no envía nada. Sus eventos esperan en la cola.",
        }
        delete_hint { en: "Deleting a webhook cannot be undone.", es: "Eliminar un webhook no se puede deshacer." }
        disabled {
            en: "Webhook disabled. New events wait until you enable it.",
            es: "Webhook deshabilitado. Los eventos nuevos esperarán hasta que lo habilites.",
        }
        already_disabled { en: "This webhook is already disabled.", es: "Este webhook ya está deshabilitado." }
        deleted { en: "Webhook deleted.", es: "Webhook eliminado." }
        deleted_and_dropped(dropped: u64) {
            en: format!("Webhook deleted. {} dropped.", En.events(dropped)),
            es: format!("Webhook eliminado. {}.", count(dropped, "evento descartado", "eventos descartados")),
        }
    }

    /// Questions before an action, and what it does.
    Confirm {
        cannot_undo { en: "This cannot be undone.", es: "Esta acción no se puede deshacer." }
        disable(webhook: &str) { en: format!("Disable {webhook}?"), es: format!("¿Deshabilitar {webhook}?") }
        disable_effect(queued: u64) {
            match queued {
                0 => {
                    en: "We stop sending events. New events wait in the queue.",
                    es: "Dejamos de enviar eventos. Los eventos nuevos esperan en la cola.",
                }
                _ => {
                    en: format!(
                        "We stop sending events. {} and all new events wait in the queue.",
                        count(queued, "queued event", "queued events"),
                    ),
                    es: format!(
                        "Dejamos de enviar eventos. Esperan {} y todos los nuevos.",
                        count(queued, "evento en cola", "eventos en cola"),
                    ),
                }
            }
        }
        disable_undo {
            en: "You can enable the webhook again at any time.",
            es: "Puedes volver a habilitar el webhook en cualquier momento.",
        }
        delete(webhook: &str) { en: format!("Delete {webhook}?"), es: format!("¿Eliminar {webhook}?") }
        delete_effect(queued: u64) {
            match queued {
                0 => {
                    en: "Its log and its dropped events are deleted. It has no queued events.",
                    es: "Se eliminan su registro y sus eventos descartados. No tiene eventos en cola.",
                }
                _ => {
                    en: format!(
                        "{}, its log and its dropped events are deleted.",
                        count(queued, "queued event", "queued events"),
                    ),
                    es: format!(
                        "Se eliminan {}, su registro y sus eventos descartados.",
                        count(queued, "evento en cola", "eventos en cola"),
                    ),
                }
            }
        }
        rotate(webhook: &str) {
            en: format!("Rotate the secret of {webhook}?"),
            es: format!("¿Rotar el secreto de {webhook}?"),
        }
        rotate_standard {
            en: "webhook-signature: until the switch, requests carry one signature for the new secret and one for the \
                 previous secret. Receivers that verify this header continue to work.",
            es: "webhook-signature: hasta el cambio, las solicitudes llevan una firma con el secreto nuevo y otra con \
                 el anterior. Los receptores que verifican este encabezado siguen funcionando.",
        }
        rotate_body {
            en: "X-Webhook-Signature: until the switch, requests are signed with the previous secret, then with the \
                 new one.",
            es: "X-Webhook-Signature: hasta el cambio, las solicitudes se firman con el secreto anterior; después, con \
                 el nuevo.",
        }
        rotate_undo {
            en: "You can switch earlier, as soon as your receiver accepts the new secret. The rotation cannot be \
                 undone.",
            es: "Puedes hacer el cambio antes, en cuanto tu receptor acepte el secreto nuevo. La rotación no se puede \
                 deshacer.",
        }
        /// What to know if another rotation is in progress.
        rotating {
            en: "Another rotation is in progress. This one does not end before it unless you finish it.",
            es: "Ya hay otra rotación en curso. Esta no terminará antes que ella, a menos que la finalices.",
        }
        /// Followed by a choice of [`hours`](Self::hours).
        switch_after { en: "Switch to the new secret after", es: "Cambiar al secreto nuevo después de" }
        hours(hours: u16) { en: count(hours.into(), "hour", "hours"), es: count(hours.into(), "hora", "horas") }
    }

    EndpointForm {
        edit { en: "Edit webhook", es: "Editar webhook" }
        errors(errors: usize) {
            en: format!("The webhook was not saved. Fix {}:", count(errors as u64, "error", "errors")),
            es: format!("El webhook no se ha guardado. Corrige {}:", count(errors as u64, "error", "errores")),
        }
        url { en: "Endpoint URL", es: "URL del endpoint" }
        /// The statuses that count as delivered, and the time limit.
        url_hint(statuses: &str, limit: &str) {
            en: format!("Receives events as HTTP POST requests. Must respond with {statuses} within {limit}."),
            es: format!("Recibe los eventos por HTTP POST. Debe responder con {statuses} en un máximo de {limit}."),
        }
        credentials { en: "Credentials", es: "Credenciales" }
        moving_question(names: &str) {
            en: format!("This webhook has credentials for its current address: {names}. What should happen to them?"),
            es: format!("Este webhook tiene credenciales para su dirección actual: {names}. ¿Qué quieres hacer con ellas?"),
        }
        move_credentials(origin: &str) { en: format!("Send them to {origin}"), es: format!("Enviarlas a {origin}") }
        remove_credentials { en: "Remove them", es: "Eliminarlas" }
        moving_hint(section: &str) {
            en: format!("To replace them, enter new ones under “{section}”."),
            es: format!("Para sustituirlas, introduce las nuevas en «{section}»."),
        }
        url_valid { en: "Valid URL", es: "URL válida" }
        all_events {
            en: "All events, including types that are added later",
            es: "Todos los eventos, incluidos los tipos futuros",
        }
        selected_events { en: "Only selected events", es: "Solo los eventos seleccionados" }
        /// What event types are about, by the first part of their names.
        subject(subject: &str) {
            match subject {
                "conversation" => { en: "Conversations", es: "Conversaciones" }
                "contact" => { en: "Contacts", es: "Contactos" }
                "message" => { en: "Messages", es: "Mensajes" }
                "comment" => { en: "Comments", es: "Comentarios" }
                "" => { en: "Other", es: "Otros" }
                _ => { en: subject, es: subject }
            }
        }
        filter_types { en: "Filter event types", es: "Filtrar tipos de evento" }
        /// Followed by a wildcard.
        whole_subject { en: "All of these, and later ones:", es: "Todos estos y los futuros:" }
        /// Loads the options of an event type.
        type_options { en: "Condition and sample", es: "Condición y ejemplo" }
        /// About a URL on the user's own computer. A command follows.
        local_listen {
            en: "We cannot reach your computer. To get events there while you develop, run this command with a token \
                 of this workspace that can read payloads:",
            es: "No podemos acceder a tu equipo. Para recibir eventos en él mientras desarrollas, ejecuta este comando \
                 con un token de este espacio de trabajo que pueda leer el contenido de los eventos:",
        }
        /// The same, where that command cannot work.
        local_tunnel {
            en: "We cannot reach your computer. To get events there while you develop, give it a public https address \
                 with a tunnel, such as ngrok or Cloudflare Tunnel, and enter that address.",
            es: "No podemos acceder a tu equipo. Para recibir eventos en él mientras desarrollas, dale una dirección \
                 https pública con un túnel, como ngrok o Cloudflare Tunnel, e introduce esa dirección.",
        }
        common_uses { en: "Common uses:", es: "Usos habituales:" }
        sample { en: "Sample event", es: "Evento de ejemplo" }
        deprecated { en: "Deprecated", es: "Obsoleto" }
        other_plans(plans: &str) {
            en: format!("Not included in your plan. Available on: {plans}."),
            es: format!("No incluido en tu plan. Disponible en: {}.", plan_names(plans)),
        }
        description { en: "Description (optional)", es: "Descripción (opcional)" }
        advanced { en: "Advanced settings", es: "Configuración avanzada" }
        lanes_hint(lanes_max: u16) {
            en: format!("With 1, all events arrive in order, one at a time. With more, events of different contacts \
                         are sent at the same time, and those of each contact stay in order. Up to {lanes_max}."),
            es: format!("Con 1, todos los eventos llegan en orden, de uno en uno. Con más, los de contactos distintos \
                         se envían a la vez y los de cada contacto siguen en orden. Hasta {lanes_max}."),
        }
        timeout { en: "Timeout", es: "Tiempo de espera" }
        success_hint(default: &str) {
            en: format!("A list such as 200, 204, or 2xx for any from 200 to 299. Leave it empty for {default}."),
            es: format!("Una lista como 200, 204, o 2xx para cualquiera entre 200 y 299. Si lo dejas vacío: {default}."),
        }
        timeout_hint(default: &str, max: u64) {
            en: format!("Seconds that we wait for your response, up to {max}. Leave it empty for {default}."),
            es: format!("Segundos que esperamos tu respuesta, hasta {max}. Si lo dejas vacío, son {default}."),
        }
        recover { en: "Enable again automatically", es: "Volver a habilitar automáticamente" }
        recover_hint {
            en: "If we disable the webhook after too many failures, we try it again from time to time and enable it \
                 when an event is delivered.",
            es: "Si deshabilitamos el webhook por demasiados fallos, lo probamos de nuevo cada cierto tiempo y lo \
                 habilitamos en cuanto se entrega un evento.",
        }
        headers_hint(headers_max: usize) {
            en: format!("One per line, for example Authorization: Bearer abc. Up to {headers_max} headers. You won't \
                         see the values again."),
            es: format!("Uno por línea, por ejemplo Authorization: Bearer abc. Hasta {headers_max} encabezados. Los \
                         valores no volverán a mostrarse."),
        }
        current_headers { en: "Current headers", es: "Encabezados actuales" }
        replace_hint {
            en: "To replace a value, enter the header again above.",
            es: "Para cambiar un valor, vuelve a introducir el encabezado arriba.",
        }
        remove { en: "Remove", es: "Quitar" }
        saved { en: "Webhook saved.", es: "Webhook guardado." }
    }

    /// A new signing secret, the time in which several secrets sign, and code that verifies signatures.
    Secret {
        added { en: "Webhook added", es: "Webhook creado" }
        rotated { en: "New signing secret", es: "Nuevo secreto de firma" }
        shown { en: "Signing secret", es: "Secreto de firma" }
        keep {
            en: "Anyone with this secret can send forged events to your receiver. You can show it again in the \
                 settings.",
            es: "Quien tenga este secreto puede enviar eventos falsificados a tu receptor. Puedes volver a mostrarlo \
                 en Ajustes.",
        }
        show { en: "Show secret", es: "Mostrar secreto" }
        next_verify {
            en: "Next: start one of the receivers below with this secret, then open the webhook and select Verify. It \
                 gets no events before that.",
            es: "A continuación, inicia uno de los receptores de abajo con este secreto, abre el webhook y selecciona \
                 Verificar. Hasta entonces no recibe eventos.",
        }
        verify { en: "Verify signatures", es: "Verificar firmas" }
        verify_intro {
            en: "Every request is signed, so your receiver can tell our events from forged ones.",
            es: "Cada solicitud va firmada, para que tu receptor distinga nuestros eventos de los falsificados.",
        }
        standard_intro {
            en: "This signature covers the event's ID, the time and the body. It follows Standard Webhooks, which has \
                 libraries for most languages.",
            es: "Esta firma cubre el ID del evento, la hora y el cuerpo. Sigue Standard Webhooks, que tiene \
                 bibliotecas para la mayoría de los lenguajes.",
        }
        body_intro {
            en: "This signature covers only the body, so it does not protect against requests that someone has \
                 recorded.",
            es: "Esta firma solo cubre el cuerpo, por lo que no protege contra solicitudes que alguien haya grabado.",
        }
        schemes { en: "Signature header", es: "Encabezado de la firma" }
        recommended(header: &str) { en: format!("{header} (recommended)"), es: format!("{header} (recomendado)") }
        open_webhook { en: "Go to webhook", es: "Ir al webhook" }
        rotate { en: "Rotate secret", es: "Rotar secreto" }
        rotate_intro {
            en: "Rotating creates a new secret. The previous one stays valid for up to 72 hours, so you can update \
                 your receiver without downtime.",
            es: "Al rotarlo se crea un secreto nuevo. El anterior sigue siendo válido hasta 72 horas, para que \
                 actualices tu receptor sin interrupciones.",
        }
        rotation { en: "Rotation in progress", es: "Rotación en curso" }
        rotation_steps {
            en: "Update your receiver to accept both the new and the previous secret. Then finish the rotation: from \
                 then on, only the new secret signs.",
            es: "Configura tu receptor para que acepte tanto el secreto nuevo como el anterior. Después, finaliza la \
                 rotación: a partir de entonces solo firma el secreto nuevo.",
        }
        previous_until { en: "previous secret until", es: "secreto anterior hasta" }
        oldest_until(secrets: usize) {
            en: format!("oldest of {secrets} secrets until"),
            es: format!("el más antiguo de {secrets} secretos hasta"),
        }
        both_until { en: "both secrets until", es: "ambos secretos hasta" }
        all_until(secrets: usize) {
            en: format!("all {secrets} secrets until"),
            es: format!("los {secrets} secretos hasta"),
        }
        finish_rotation { en: "Finish rotation", es: "Finalizar rotación" }
        rotation_finished {
            en: "Rotation finished. Only the new secret signs.",
            es: "Rotación finalizada. Solo firma el secreto nuevo.",
        }
    }

    /// Conditions on the content of events.
    Conditions {
        title { en: "Only some of them", es: "Solo algunos" }
        hint {
            en: "Separate several values with commas. An event must fulfil all conditions.",
            es: "Separa varios valores con comas. El evento debe cumplir todas las condiciones.",
        }
        message_type { en: "Message type", es: "Tipo de mensaje" }
        channel { en: "Channel", es: "Canal" }
        sender { en: "Sent by", es: "Enviado por" }
        closed_by { en: "Closed by", es: "Cerrada por" }
        tag { en: "Tag", es: "Etiqueta" }
        tag_action { en: "Change", es: "Cambio" }
        tag_added { en: "Tag added", es: "Etiqueta asignada" }
        tag_removed { en: "Tag removed", es: "Etiqueta quitada" }
        pattern { en: "Other conditions (JSON pattern)", es: "Otras condiciones (patrón JSON)" }
        /// Followed by values of a field.
        in_recent_events { en: "In recent events:", es: "En eventos recientes:" }
        in_excluded_events { en: "In excluded events:", es: "En eventos excluidos:" }
        in_sample { en: "In the sample:", es: "En el ejemplo:" }
        try_it { en: "Try on recent events", es: "Probar con eventos recientes" }
        /// How many recent events fulfil the condition, and how many there are.
        tried(matched: usize, total: usize) {
            match total {
                0 => { en: "There are no recent events of this type.", es: "No hay eventos recientes de este tipo." }
                _ => {
                    en: format!("{matched} of the last {} would have been sent.", En.events(total as u64)),
                    es: format!("Se habrían enviado {matched} de {total} eventos recientes."),
                }
            }
        }
        only_excluded {
            en: "There is no event of this type to try. Those that conditions have excluded cannot be used.",
            es: "No hay eventos de este tipo con los que probar. Los que excluyeron las condiciones no se pueden usar.",
        }
        sent { en: "Sent", es: "Enviado" }
        not_sent { en: "Not sent", es: "No enviado" }
        unmatched_wildcard(wildcard: &str) {
            en: format!("No known event type matches {wildcard}. Check its spelling."),
            es: format!("Ningún tipo de evento conocido coincide con {wildcard}. Revisa cómo está escrito."),
        }
        /// The name of an event type, a path at which its events have a string, and a condition tests for something else.
        is_text(name: &str, path: &str) {
            en: format!("Check the condition for “{name}”: it never matches {path}, which is a text. Write values in \
                         quotes. A text cannot be compared with numeric."),
            es: format!("Revisa la condición de «{name}»: nunca se cumple en {path}, que es un texto. Escribe los valores \
                         entre comillas. Un texto no se puede comparar con numeric."),
        }
        is_number(name: &str, path: &str) {
            en: format!("Check the condition for “{name}”: it never matches {path}, which is a number. Write numbers \
                         without quotes."),
            es: format!("Revisa la condición de «{name}»: nunca se cumple en {path}, que es un número. Escribe los \
                         números sin comillas."),
        }
        is_boolean(name: &str, path: &str) {
            en: format!("Check the condition for “{name}”: it never matches {path}, which is true or false. Write \
                         either without quotes."),
            es: format!("Revisa la condición de «{name}»: nunca se cumple en {path}, que vale true o false. Escríbelo \
                         sin comillas."),
        }
        /// The name of an event type, a path that its events are not known to have, and the nearest one that they have.
        unknown_path(name: &str, path: &str, nearest: &str) {
            en: format!("Check the condition for “{name}”: these events have no known value at {path}. Did you mean \
                         {nearest}?"),
            es: format!("Revisa la condición de «{name}»: no consta que estos eventos tengan {path}. ¿Querías decir \
                         {nearest}?"),
        }
    }

    /// The check of signatures.
    Check {
        title { en: "Check a signature", es: "Comprobar una firma" }
        hint {
            en: "Paste a request as your receiver got it, with its headers one per line or as JSON. If a signature is \
                 not valid, you see what went wrong.",
            es: "Pega una solicitud tal como la recibió tu receptor, con los encabezados uno por línea o como JSON. Si \
                 una firma no es válida, verás la causa.",
        }
        check { en: "Check", es: "Comprobar" }
        valid { en: "valid.", es: "válida." }
        valid_with_earlier {
            en: "valid, but made with the previous secret, because a rotation is in progress.",
            es: "válida, pero hecha con el secreto anterior, porque hay una rotación en curso.",
        }
    }
}
