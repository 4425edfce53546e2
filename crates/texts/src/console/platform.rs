//! The texts of the pages for administrators, and of the demo.

use recadero_core::process::roles::Role;
use recadero_core::reporting::notice::Channel;
use recadero_core::store::notice_status::NoticeStatus;

use crate::Locale::En;
use crate::Text;

texts! {
    Workspaces {
        title { en: "Workspaces", es: "Espacios de trabajo" }
        search_label { en: "Name, e-mail address or ID", es: "Nombre, correo o ID" }
        search { en: "Search", es: "Buscar" }
        clear_search { en: "Clear search", es: "Borrar búsqueda" }
        empty {
            en: "No workspaces yet. Create them with the API.",
            es: "Aún no hay espacios de trabajo. Créalos con la API.",
        }
        no_matches { en: "No matching workspaces", es: "Ningún espacio de trabajo coincide con la búsqueda" }
        plan { en: "Plan", es: "Plan" }
        without_webhooks { en: "Webhooks not included", es: "Webhooks no incluidos" }
        notified { en: "Alert e-mails", es: "Correos de aviso" }
        revoke { en: "Revoke tokens", es: "Revocar tokens" }
        revoke_question(workspace: &str) {
            en: format!("Revoke all tokens of {workspace}?"),
            es: format!("¿Revocar todos los tokens de {workspace}?"),
        }
        revoke_effect {
            en: "All current tokens of this workspace stop working within a second, and everyone who signed in with \
                 one is signed out. You can create new tokens with the API.",
            es: "Todos los tokens actuales de este espacio de trabajo dejarán de funcionar en un segundo, y se cerrará \
                 la sesión de quienes la iniciaron con uno de ellos. Puedes crear tokens nuevos con la API.",
        }
        revoked(workspace: &str) {
            en: format!("All tokens of {workspace} revoked."),
            es: format!("Se han revocado todos los tokens de {workspace}."),
        }
    }

    /// The page of endpoints that need attention.
    Attention {
        title { en: "Needs attention", es: "Requiere atención" }
        failing { en: "Failing", es: "Con fallos" }
        enabled { en: "Enabled", es: "Habilitados" }
        disabled { en: "Disabled", es: "Deshabilitados" }
        paused { en: "Paused", es: "En pausa" }
        disabled_list { en: "Disabled (most recent first)", es: "Deshabilitados (los más recientes primero)" }
        failing_list { en: "Failing webhooks", es: "Webhooks con fallos" }
        missing { en: "Events missing", es: "Faltan eventos" }
        missing_list { en: "Working, but missing events", es: "Funcionan, pero les faltan eventos" }
        none_missing { en: "No working webhook misses events", es: "A ningún webhook operativo le faltan eventos" }
        all_hosts { en: "All hosts", es: "Todos los hosts" }
        host { en: "Host", es: "Host" }
        workspaces_list { en: "Affected workspaces", es: "Espacios de trabajo afectados" }
        ignored_list { en: "Ignored event types", es: "Tipos de evento ignorados" }
        ignored_hint {
            en: "Messages of these types were discarded within the last day. If one should be delivered, add its type or \
                 correct its source. Long lists are shortened.",
            es: "Los mensajes de estos tipos se descartaron en el último día. Si alguno debe entregarse, añade su tipo o \
                 corrige su origen. Las listas largas se acortan.",
        }
        ignored_type { en: "Published type", es: "Tipo publicado" }
        exchange { en: "Published to", es: "Publicado en" }
        own_exchange { en: "Recadero’s exchange", es: "Exchange de Recadero" }
        ignored_at { en: "Seen", es: "Visto" }
        data_lost {
            en: "Redis has lost its data. Events wait in RabbitMQ, and customers cannot open the console. Bring the data \
                 back, or run “recadero adopt”.",
            es: "Redis ha perdido sus datos. Los eventos esperan en RabbitMQ y los clientes no pueden abrir la consola. \
                 Recupera los datos o ejecuta «recadero adopt».",
        }
        missing_role(role: Role) -> Text {
            match role {
                Role::Router => {
                    en: "No process works as router. New events wait in RabbitMQ.",
                    es: "Ningún proceso funciona con el rol router. Los eventos nuevos esperan en RabbitMQ.",
                }
                Role::Deliverer => {
                    en: "No process works as deliverer. No events are delivered.",
                    es: "Ningún proceso funciona con el rol deliverer. No se entrega ningún evento.",
                }
                Role::Api => {
                    en: "No process works as api. Requests may fail.",
                    es: "Ningún proceso funciona con el rol api. Las solicitudes pueden fallar.",
                }
                Role::Notifier => {
                    en: "No process works as notifier. Customers are not told about disabled webhooks.",
                    es: "Ningún proceso funciona con el rol notifier. No se avisa a los clientes de los webhooks \
                         deshabilitados.",
                }
            }
        }
        all_well { en: "All webhooks are working.", es: "Todos los webhooks funcionan." }
        none_failing { en: "No failing webhooks", es: "Ningún webhook con fallos" }
        none_disabled { en: "No disabled webhooks", es: "Ningún webhook deshabilitado" }
        cause { en: "Cause", es: "Causa" }
        last_attempt { en: "Last failure", es: "Último fallo" }
        /// In front of the time of the first failure after the last delivery.
        failing_since { en: "Failing since", es: "Con fallos desde" }
        /// The same if the first failure was not found.
        failing_since_before { en: "Failing since before", es: "Con fallos desde antes de" }
        /// What became of the notice to the owner. Without a status, it was not sent yet.
        notice(channel: Channel, status: Option<NoticeStatus>) {
            en: {
                let name = match channel {
                    Channel::Mail => "Alert e-mail",
                    Channel::Slack => "Slack notice",
                    Channel::Teams => "Teams notice",
                    Channel::Webhook | Channel::Amqp => "Notice to a URL",
                };
                match status {
                    Some(NoticeStatus::Sent) => format!("{name} sent"),
                    Some(NoticeStatus::Failed) => format!("{name} failed"),
                    Some(NoticeStatus::NoRecipients) => format!("{name} not sent: no recipients"),
                    None => format!("{name} waiting"),
                }
            },
            es: {
                let name = match channel {
                    Channel::Mail => "Correo de aviso",
                    Channel::Slack => "Aviso en Slack",
                    Channel::Teams => "Aviso en Teams",
                    Channel::Webhook | Channel::Amqp => "Aviso a una URL",
                };
                match status {
                    Some(NoticeStatus::Sent) => format!("{name} enviado"),
                    Some(NoticeStatus::Failed) => format!("{name} fallido"),
                    Some(NoticeStatus::NoRecipients) => format!("{name} no enviado: sin destinatarios"),
                    None => format!("{name} pendiente"),
                }
            },
        }
        by_cause { en: "By cause", es: "Por causa" }
        by_host { en: "By host", es: "Por host" }
        /// All that are not counted separately.
        others { en: "Others", es: "Otros" }
    }

    Rejected {
        title { en: "Rejected events", es: "Eventos rechazados" }
        intro {
            en: "These events cannot be delivered as they are. They are kept unchanged in RabbitMQ, oldest first. Fix \
                 the cause, then resend them. Events that are still invalid return to this list.",
            es: "Estos eventos no se pueden entregar tal como están. Se conservan sin cambios en RabbitMQ, los más \
                 antiguos primero. Corrige la causa y reenvíalos. Los que sigan sin ser válidos volverán a \
                 esta lista.",
        }
        empty { en: "No rejected events", es: "Sin eventos rechazados" }
        unknown_workspace { en: "Unknown", es: "Desconocido" }
        bytes(bytes: usize) { en: format!("{bytes} bytes"), es: format!("{bytes} bytes") }
        replay { en: "Resend", es: "Reenviar" }
        replay_all { en: "Resend all", es: "Reenviar todos" }
        erased(erased: usize) {
            en: format!("{} left out and discarded: the contact was erased, or the workspace deleted.", En.events(erased as u64)),
            es: format!("Eventos descartados porque se borró su contacto o se eliminó su espacio de trabajo: {erased}."),
        }
        replayed(replayed: usize, remaining: usize) {
            match remaining {
                0 => {
                    en: format!("{} resent.", En.events(replayed as u64)),
                    es: format!("Eventos reenviados: {replayed}."),
                }
                _ => {
                    en: format!(
                        "{} resent, {remaining} remaining. Repeat to continue.",
                        En.events(replayed as u64),
                    ),
                    es: format!("Eventos reenviados: {replayed}. Quedan {remaining}: repite la acción para \
                                 continuar."),
                }
            }
        }
    }

    /// The page of `recadero dev`.
    Demo {
        title { en: "Demo", es: "Demostración" }
        intro {
            en: "Five receivers run next to this console, each behind a webhook of the demo workspace. Set one to fail \
                 and open its webhook: attempts fail and are retried, the error quota fills up, and the webhook is \
                 disabled. Then set the receiver back to healthy and enable the webhook. What it missed is delivered \
                 in order.",
            es: "Junto a esta consola funcionan cinco receptores, cada uno detrás de un webhook del espacio de trabajo \
                 de demostración. Haz que uno falle y abre su webhook: los intentos fallan y se reintentan, la cuota \
                 de errores se agota y el webhook se deshabilita. Después, restablece el receptor y habilita el \
                 webhook. Los eventos que le faltan se entregan en orden.",
        }
        receivers { en: "Receivers", es: "Receptores" }
        receiver { en: "Receiver", es: "Receptor" }
        behaviour { en: "Behaviour", es: "Comportamiento" }
        behaviour_of(receiver: &str) {
            en: format!("Behaviour of receiver {receiver}"),
            es: format!("Comportamiento del receptor {receiver}"),
        }
        changed(receiver: &str, behaviour: &str) {
            en: format!("Receiver {receiver} is now set to “{behaviour}”."),
            es: format!("El receptor {receiver} tiene ahora el comportamiento «{behaviour}»."),
        }
        healthy { en: "Healthy", es: "Operativo" }
        slow { en: "Slow", es: "Lento" }
        failing { en: "Failing", es: "Con errores" }
        hanging { en: "Hanging", es: "Sin respuesta" }
        recovering { en: "Recovering", es: "En recuperación" }
        emails { en: "E-mails", es: "Correos electrónicos" }
        no_emails {
            en: "No e-mails yet. They appear when a failing webhook drops events or is disabled.",
            es: "Aún no hay correos. Aparecen cuando un webhook que falla descarta eventos o se deshabilita.",
        }
        to(recipients: &str) { en: format!("To {recipients}"), es: format!("Para {recipients}") }
    }

    /// The search for workspaces, webhooks and events.
    Search {
        title { en: "Search", es: "Búsqueda" }
        label { en: "Customer, webhook or event", es: "Cliente, webhook o evento" }
        hint {
            en: "Enter a part of a workspace's name or e-mail address, a part of a webhook's description or URL, or \
                 the ID of a workspace, webhook or event. For a contact, put the workspace ID first: acme 12345.",
            es: "Escribe parte del nombre o del correo de un espacio de trabajo, parte de la descripción o de la URL \
                 de un webhook, o el ID de un espacio de trabajo, un webhook o un evento. Para un contacto, pon \
                 delante el ID del espacio de trabajo: acme 12345.",
        }
        no_results { en: "No results.", es: "Sin resultados." }
        /// The search has reached a bound, and can be continued.
        is_partial {
            en: "Not all workspaces were searched yet.",
            es: "Aún no se ha buscado en todos los espacios de trabajo.",
        }
        further { en: "Search further", es: "Seguir buscando" }
        /// A part of the store was skipped.
        is_incomplete {
            en: "Some data could not be read, so results may be missing. The service log says which.",
            es: "No se han podido leer algunos datos, así que pueden faltar resultados. El registro del servicio \
                 indica cuáles.",
        }
        /// The time for which an event is found without its workspace.
        older_events(window: &str) {
            en: format!("An event's ID alone finds it for {window}. For an older event, put the workspace ID first."),
            es: format!("El ID de un evento basta durante {window}. Para uno anterior, pon delante el ID del espacio \
                         de trabajo."),
        }
        /// The link that searches the events of a workspace.
        search_logs {
            en: "Find events with this event ID or contact ID",
            es: "Buscar eventos con este ID de evento o de contacto",
        }
        /// How many logs were searched, and how many there are.
        searched(searched: usize, total: usize) {
            en: format!("The logs of {searched} of {total} webhooks were searched."),
            es: format!("Se han consultado los registros de {searched} de {total} webhooks."),
        }
    }
}
