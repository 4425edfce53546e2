//! What can go wrong.

use recadero_core::attempts::attempt::FailureReason;
use recadero_core::events::event::RejectReason;
use recadero_core::failures::FailureCause;
use recadero_core::routing::conditions::PATTERN_BYTES_MAX;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::custom_headers::{
    CUSTOM_HEADERS_MAX, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX, HeaderProblem,
};
use recadero_core::webhook::guard::{URL_BYTES_MAX, UrlProblem};
use url::ParseError;

use super::pattern_errors;
use crate::{NO_PLAN, ProblemReason, Text, plan_names, short_duration};

texts! {
    Problems {
        /// Why a request failed.
        problem(reason: &ProblemReason) {
            match reason {
                ProblemReason::SignInRequired => { en: "Sign in to continue.", es: "Inicia sesión para continuar." }
                ProblemReason::AdminRequired => {
                    en: "Only administrators have access.",
                    es: "Solo los administradores tienen acceso.",
                }
                ProblemReason::NoWorkspaceAccess => {
                    en: "You do not have access to this workspace.",
                    es: "No tienes acceso a este espacio de trabajo.",
                }
                ProblemReason::ReadOnlyAccess => {
                    en: "You have read-only access.",
                    es: "Tienes acceso de solo lectura.",
                }
                ProblemReason::ScopeRequired => {
                    en: "Your access does not include this page.",
                    es: "Tu acceso no incluye esta página.",
                }
                ProblemReason::PlanRequired { plan, entitled } => {
                    en: {
                        let entitled = entitled.join(", ");
                        match plan.as_str() {
                            NO_PLAN => format!("This workspace has no plan. Webhooks are available on: {entitled}."),
                            _ => format!("The {plan} plan does not include webhooks. They are available on: {entitled}."),
                        }
                    },
                    es: {
                        let entitled = plan_names(&entitled.join(", "));
                        match plan_names(plan).as_str() {
                            NO_PLAN => format!(
                                "Este espacio de trabajo no tiene ningún plan. Los webhooks están disponibles en: {entitled}."
                            ),
                            plan => format!("El plan {plan} no incluye webhooks. Están disponibles en: {entitled}."),
                        }
                    },
                }

                ProblemReason::TimedOut => {
                    en: "The request took too long. Try again.",
                    es: "La solicitud ha tardado demasiado. Inténtalo de nuevo.",
                }
                ProblemReason::SearchUnfinished { searched, total } => {
                    en: format!("Only the oldest {searched} of {total} waiting events could be searched in time. \
                                 The event may be among the others."),
                    es: format!("Solo dio tiempo a buscar en los {searched} eventos más antiguos de los {total} en espera. \
                                 El evento puede estar entre los demás."),
                }
                ProblemReason::TooManyRequests => {
                    en: "Too many requests. Try again in a moment.",
                    es: "Demasiadas solicitudes. Inténtalo de nuevo en unos instantes.",
                }
                ProblemReason::TooManySignIns => {
                    en: "Too many people are signing in. Try again in a moment.",
                    es: "Demasiadas personas están iniciando sesión. Inténtalo de nuevo en unos instantes.",
                }
                ProblemReason::StoreUnavailable => {
                    en: "The service is temporarily unavailable. Try again in a moment.",
                    es: "El servicio no está disponible en este momento. Inténtalo de nuevo en unos instantes.",
                }
                ProblemReason::ChangeUnconfirmed => {
                    en: "We could not confirm your change, but it may have been made. Check before you try again.",
                    es: "No hemos podido confirmar el cambio, pero puede que se haya aplicado. Compruébalo antes de \
                         volver a intentarlo.",
                }
                ProblemReason::BrokerUnavailable => {
                    en: "RabbitMQ is temporarily unavailable. Try again in a moment.",
                    es: "RabbitMQ no está disponible en este momento. Inténtalo de nuevo en unos instantes.",
                }
                ProblemReason::EgressUnavailable => {
                    en: "We cannot send requests at the moment. Your server is not at fault. Try again later.",
                    es: "En este momento no podemos enviar solicitudes. No es un problema de tu servidor. Inténtalo \
                         más tarde.",
                }

                ProblemReason::PageNotFound => { en: "This page does not exist.", es: "Esta página no existe." }
                ProblemReason::FormsOnly => {
                    en: "This page cannot be opened directly.",
                    es: "Esta página no se puede abrir directamente.",
                }
                ProblemReason::InvalidAddress => {
                    en: "The address of this page is invalid.",
                    es: "La dirección de esta página no es válida.",
                }
                ProblemReason::InvalidWorkspaceId => {
                    en: "A workspace ID has 1 to 128 letters, digits, periods, underscores and hyphens.",
                    es: "El ID de un espacio de trabajo tiene de 1 a 128 letras, cifras, puntos, guiones y guiones \
                         bajos.",
                }
                ProblemReason::FormOfOtherSession => {
                    en: "This form was opened in another session. Reload the page and try again.",
                    es: "Este formulario se abrió en otra sesión. Recarga la página e inténtalo de nuevo.",
                }
                ProblemReason::FormWithoutSession => {
                    en: "Your session has ended, so nothing was saved. Open the console again in another tab. Then \
                         reload this page to get your input back.",
                    es: "Tu sesión ha finalizado y no se ha guardado nada. Vuelve a abrir la consola en otra pestaña. \
                         Después, recarga esta página para recuperar lo que escribiste.",
                }
                ProblemReason::FormOfOtherSite => {
                    en: "This form was sent by another site.",
                    es: "Este formulario se envió desde otro sitio web.",
                }
                ProblemReason::FormTooLarge { bytes_max } => {
                    en: format!("The form is larger than {} KB, or was not received completely.", bytes_max >> 10),
                    es: format!("El formulario ocupa más de {} KB o no se ha recibido completo.", bytes_max >> 10),
                }
                ProblemReason::FormAlreadyUsed => {
                    en: "This form has already added a webhook. Submit it again to add another one.",
                    es: "Este formulario ya ha creado un webhook. Envíalo de nuevo para crear otro.",
                }

                ProblemReason::EndpointNotFound => {
                    en: "This webhook does not exist or has been deleted.",
                    es: "Este webhook no existe o se ha eliminado.",
                }
                ProblemReason::EndpointUnverified => {
                    en: "This webhook is waiting for verification. Verify it first.",
                    es: "Este webhook está pendiente de verificación. Verifícalo primero.",
                }
                ProblemReason::EndpointChanged => {
                    en: "Someone else changed this webhook. Reload the page and try again.",
                    es: "Otra persona ha modificado este webhook. Recarga la página e inténtalo de nuevo.",
                }
                ProblemReason::EndpointLimit { limit } => {
                    en: format!("This workspace has reached its limit of {limit} webhooks. Delete one first."),
                    es: format!("Este espacio de trabajo ha alcanzado el límite de {limit} webhooks. Elimina uno \
                                 antes."),
                }
                ProblemReason::LaneChangeLimit { limit } => {
                    en: format!("Simultaneous deliveries were changed {limit} times while events were queued. Try \
                                 again when those are delivered."),
                    es: format!("Los envíos simultáneos se han cambiado {limit} veces con eventos en cola. Inténtalo \
                                 de nuevo cuando se hayan entregado."),
                }
                ProblemReason::SecretLimit { limit } => {
                    en: format!("{limit} secrets are active, which is the maximum. Finish the rotation first."),
                    es: format!("Hay {limit} secretos activos, el máximo permitido. Finaliza antes la rotación."),
                }
                ProblemReason::SwitchLimit => {
                    en: "Webhooks are being enabled and disabled too often. Try again in a few seconds.",
                    es: "Se están habilitando y deshabilitando webhooks con demasiada frecuencia. Inténtalo de nuevo \
                         en unos segundos.",
                }

                ProblemReason::EventNotFound => {
                    en: "This event does not exist or is no longer stored.",
                    es: "Este evento no existe o ya no se conserva.",
                }
                ProblemReason::EventNotInLog { kept_for } => {
                    en: format!("This event does not exist or is no longer stored. The log keeps events for up to \
                                 {kept_for}."),
                    es: format!("Este evento no existe o ya no se conserva. El registro conserva los eventos hasta \
                                 {kept_for}."),
                }
                ProblemReason::EventRecalled => {
                    en: "The platform has withdrawn this event, so it cannot be resent.",
                    es: "La plataforma ha retirado este evento, así que no se puede reenviar.",
                }
                ProblemReason::EventWaiting => {
                    en: "This event is already in the queue.",
                    es: "Este evento ya está en cola.",
                }
                ProblemReason::ResendMustWait => {
                    en: "This webhook has a long queue. You can resend single events when it has caught up.",
                    es: "Este webhook tiene una cola larga. Podrás reenviar eventos sueltos cuando se ponga al día.",
                }
                ProblemReason::RetentionLosesBacklog => {
                    en: "Keeping less would delete events that are still waiting for a webhook. Let it catch up, or discard \
                         its queue first.",
                    es: "Si conservas menos, se eliminarán eventos que aún esperan a un webhook. Deja que se ponga al día o \
                         descarta antes su cola.",
                }
                ProblemReason::EventNotRetrying => {
                    en: "This event is no longer waiting for a retry.",
                    es: "Este evento ya no está a la espera de un reintento.",
                }
                ProblemReason::EventWaitsForEnabling => {
                    en: "The webhook is disabled. Enable it to send this event.",
                    es: "El webhook está deshabilitado. Habilítalo para enviar este evento.",
                }
                ProblemReason::EventWaitsForAnother { event } => {
                    en: format!("This event is waiting for the event {event}. Retry or skip that one."),
                    es: format!("Este evento está a la espera del evento {event}. Reintenta o salta ese evento."),
                }
                ProblemReason::EventBodyExpired => {
                    en: "The event cannot be resent because its body is no longer stored.",
                    es: "El evento no se puede reenviar porque su cuerpo ya no se conserva.",
                }
                ProblemReason::NoSampleEvent { event_type } => {
                    en: format!("There is no sample event of the type {event_type}."),
                    es: format!("No hay ningún evento de muestra del tipo {event_type}."),
                }
                ProblemReason::TooManyTestEvents => {
                    en: "Too many test events are in progress. Try again in a few seconds.",
                    es: "Hay demasiados eventos de prueba en curso. Inténtalo de nuevo en unos segundos.",
                }
                ProblemReason::InvalidMailAddress => {
                    en: "Enter one e-mail address, such as name@example.com.",
                    es: "Escribe una sola dirección de correo, como nombre@example.com.",
                }
                ProblemReason::AddressLimit { limit } => {
                    en: format!("A workspace can add at most {limit} addresses. Remove one first."),
                    es: format!("Un espacio de trabajo admite como máximo {limit} direcciones. Elimina una primero."),
                }
                ProblemReason::TooManyLinks { wait_hours } => {
                    en: format!("Too many links were requested. Use one that has arrived, or try again in {wait_hours} h."),
                    es: format!("Se han pedido demasiados enlaces. Usa uno que ya haya llegado o inténtalo de nuevo \
                                 dentro de {wait_hours} h."),
                }
                ProblemReason::NoMailServer => {
                    en: "You can't add an address, because the platform has not set up a mail server.",
                    es: "No puedes indicar una dirección, porque la plataforma no ha configurado un servidor de correo.",
                }
                ProblemReason::AddressesUnavailable => {
                    en: "You can't add an address here yet. To get e-mails, ask the platform's support to add yours.",
                    es: "Aún no puedes indicar una dirección aquí. Para recibir correos, pide al soporte de la \
                         plataforma que registre la tuya.",
                }
                ProblemReason::WorkspaceNotSetUp => {
                    en: "Add a webhook first.",
                    es: "Crea primero un webhook.",
                }
                ProblemReason::AddressNotFound => {
                    en: "This address is no longer in the list.",
                    es: "Esta dirección ya no está en la lista.",
                }
                ProblemReason::NoticeUrlNotFound => {
                    en: "This channel has no URL any more.",
                    es: "Este canal ya no tiene URL.",
                }
                ProblemReason::RejectedEventNotFound => {
                    en: "This event is no longer in the list.",
                    es: "Este evento ya no está en la lista.",
                }
                ProblemReason::ReceiverNotFound => {
                    en: "This receiver or behaviour does not exist.",
                    es: "Este receptor o comportamiento no existe.",
                }

                ProblemReason::ControlCharacters => {
                    en: "Remove the control characters.",
                    es: "Elimina los caracteres de control.",
                }
                ProblemReason::TooLong { chars, chars_max } => {
                    en: format!("Use at most {chars_max} characters. You entered {chars}."),
                    es: format!("Usa como máximo {chars_max} caracteres. Has introducido {chars}."),
                }
                ProblemReason::InvalidUrl(problem) => {
                    en: (Self::ENGLISH.url)(problem),
                    es: (Self::SPANISH.url)(problem),
                }
                ProblemReason::UnverifiedUrl { cause: Some(cause), timeout } => {
                    en: format!(
                        "Your endpoint did not return the challenge: {}.",
                        (Self::ENGLISH.failure)(*cause, &short_duration(*timeout)),
                    ),
                    es: format!(
                        "Tu endpoint no devolvió el texto de verificación: {}.",
                        (Self::SPANISH.failure)(*cause, &short_duration(*timeout)),
                    ),
                }
                ProblemReason::UnverifiedUrl { cause: None, .. } => {
                    en: "Your endpoint responded, but did not return the challenge.",
                    es: "Tu endpoint respondió, pero no devolvió el texto de verificación.",
                }
                ProblemReason::NoEventTypes => {
                    en: "Select at least one event.",
                    es: "Selecciona al menos un evento.",
                }
                ProblemReason::TooManyEventTypes { limit } => {
                    en: format!("Select at most {limit} event types."),
                    es: format!("Selecciona como máximo {limit} tipos de evento."),
                }
                ProblemReason::UnknownEventType { event_type } => {
                    en: format!("The event type {event_type} does not exist."),
                    es: format!("El tipo de evento {event_type} no existe."),
                }
                ProblemReason::EventTypeNotInPlan { event_type, plans } => {
                    en: format!("Your plan does not include the event type {event_type}. Plans that do: {plans}."),
                    es: format!(
                        "Tu plan no incluye el tipo de evento {event_type}. Planes que lo incluyen: {}.",
                        plan_names(plans),
                    ),
                }
                ProblemReason::InvalidNumber { limit } => {
                    en: format!("Enter a number from 1 to {limit}."),
                    es: format!("Introduce un número del 1 al {limit}."),
                }
                ProblemReason::InvalidHeader(problem) => {
                    en: (Self::ENGLISH.header)(problem),
                    es: (Self::SPANISH.header)(problem),
                }
                ProblemReason::InvalidCondition(error) => {
                    en: format!("This condition is not valid: {error}."),
                    es: pattern_errors::in_spanish(error),
                }
                ProblemReason::ConditionNotJson { line, column } => {
                    en: format!("This condition is not valid JSON. Check line {line}, near character {column}."),
                    es: format!("Esta condición no es JSON válido. Revisa la línea {line}, cerca del carácter {column}."),
                }
                ProblemReason::ConditionTwice => {
                    en: "This pattern and a field above it are about the same value. Remove one of them.",
                    es: "Este patrón y uno de los campos anteriores se refieren al mismo valor. Quita uno de los dos.",
                }
                ProblemReason::ConditionWithLongNumber => {
                    en: "This pattern has a very long number. Write the conditions of the fields above in it too.",
                    es: "Este patrón tiene un número muy largo. Escribe en él también las condiciones de los campos \
                         anteriores.",
                }
                ProblemReason::ConditionsTooLarge { bytes } => {
                    en: format!("The conditions have {bytes} bytes together. The maximum is {PATTERN_BYTES_MAX}."),
                    es: format!("Las condiciones ocupan {bytes} bytes en total. El máximo es {PATTERN_BYTES_MAX}."),
                }
                ProblemReason::WorkspaceConditionsTooLarge { bytes_max } => {
                    en: format!("The conditions of all webhooks would have more than {bytes_max} bytes. Shorten some."),
                    es: format!("Las condiciones de todos los webhooks superarían los {bytes_max} bytes. Acorta alguna."),
                }
                ProblemReason::ConditionWithoutEvent => {
                    en: "This event has conditions but is not selected. Select it, or clear its conditions.",
                    es: "Este evento tiene condiciones, pero no está seleccionado. Selecciónalo o bórralas.",
                }
                ProblemReason::FormatNotChosen => {
                    en: "This is the URL of a flow. Choose Microsoft Teams if it posts to a channel, or JSON if it works \
                         with the event's data.",
                    es: "Esta es la URL de un flujo. Elige Microsoft Teams si publica en un canal, o JSON si trabaja con \
                         los datos del evento.",
                }
                ProblemReason::ChatWithBatches => {
                    en: "A chat channel gets one message per event. Turn batches off.",
                    es: "Un canal de chat recibe un mensaje por evento. Desactiva los lotes.",
                }
                ProblemReason::InvalidStatuses => {
                    en: "Enter all statuses that count, such as 200, 204. For any from 200 to 299, enter 2xx.",
                    es: "Escribe todos los estados válidos, por ejemplo 200, 204. Para cualquiera entre 200 y 299, \
                         escribe 2xx.",
                }
                ProblemReason::InvalidHeaderLine => {
                    en: "Enter one header per line, as Name: value.",
                    es: "Introduce un encabezado por línea, como Nombre: valor.",
                }
                ProblemReason::DuplicateHeader => {
                    en: "Enter each header only once.",
                    es: "Introduce cada encabezado una sola vez.",
                }
                ProblemReason::CredentialsWouldMove => {
                    en: "Choose whether the new address gets the saved credentials.",
                    es: "Elige si la nueva dirección recibe las credenciales guardadas.",
                }
                ProblemReason::UrlNeedsPayloads => {
                    en: "Only someone who can see the bodies of events can change the URL.",
                    es: "Solo puede cambiar la URL quien tiene acceso al cuerpo de los eventos.",
                }
                ProblemReason::MaskedUrl => {
                    en: "The end of this URL is hidden. Enter the whole URL.",
                    es: "El final de esta URL está oculto. Introduce la URL completa.",
                }
                ProblemReason::ClientSecretNeeded => {
                    en: "Enter the client secret again. The current one is for another token URL.",
                    es: "Introduce de nuevo el secreto de cliente. El actual es para otro servidor de tokens.",
                }
                ProblemReason::InvalidCertificate(problem) => {
                    en: (Self::ENGLISH.certificate)(problem),
                    es: (Self::SPANISH.certificate)(problem),
                }
                ProblemReason::MissingClientId => { en: "Enter the client ID.", es: "Introduce el ID de cliente." }
                ProblemReason::InvalidTokenParameters { limit } => {
                    en: format!("Enter up to {limit} parameters, one per line, such as \
                                 audience=https://api.example.com. The grant type, the scope and the client's \
                                 credentials have their own fields."),
                    es: format!("Introduce hasta {limit} parámetros, uno por línea, como \
                                 audience=https://api.example.com. El tipo de concesión, el ámbito y las credenciales \
                                 del cliente tienen sus propios campos."),
                }
                ProblemReason::InvalidUsername => {
                    en: "Enter a name without a colon.",
                    es: "Introduce un nombre sin dos puntos.",
                }
                ProblemReason::InvalidTime => {
                    en: "Enter a date and time, for example 2026-01-31T08:00:00.",
                    es: "Introduce una fecha y hora, por ejemplo 2026-01-31T08:00:00.",
                }
            }
        }

        certificate(problem: &CertificateProblem) {
            match problem {
                CertificateProblem::NoCertificate => {
                    en: "Paste a certificate in PEM format. It begins with -----BEGIN CERTIFICATE-----.",
                    es: "Pega un certificado en formato PEM. Empieza por -----BEGIN CERTIFICATE-----.",
                }
                CertificateProblem::Expired(_) => {
                    en: "This certificate has expired.",
                    es: "Este certificado ha caducado.",
                }
                CertificateProblem::NoTls => {
                    en: "A client certificate needs a URL that starts with https://.",
                    es: "Un certificado de cliente requiere una URL que empiece por https://.",
                }
                CertificateProblem::NoKey => {
                    en: "Paste a private key in PEM format. It begins with -----BEGIN PRIVATE KEY----- or similar.",
                    es: "Pega una clave privada en formato PEM. Empieza por -----BEGIN PRIVATE KEY----- o similar.",
                }
                CertificateProblem::EncryptedKey => {
                    en: "This key is encrypted. Remove its passphrase first.",
                    es: "Esta clave está cifrada. Quítale antes la contraseña.",
                }
                CertificateProblem::UnsupportedKey => {
                    en: "This key is not supported. Use RSA with 2,048 to 4,096 bits, ECDSA with P-256 or P-384, or \
                         Ed25519.",
                    es: "Esta clave no es compatible. Usa RSA de 2048 a 4096 bits, ECDSA con P-256 o P-384, o Ed25519.",
                }
                CertificateProblem::OtherKey => {
                    en: "This key does not belong to the first certificate.",
                    es: "Esta clave no corresponde al primer certificado.",
                }
            }
        }

        url(problem: &UrlProblem) {
            match problem {
                UrlProblem::TooLong => {
                    en: format!("The URL must not be longer than {URL_BYTES_MAX} bytes."),
                    es: format!("La URL no puede tener más de {URL_BYTES_MAX} bytes."),
                }
                UrlProblem::Port { port, allowed } => {
                    en: format!("Port {port} is not allowed. Allowed ports: {allowed}."),
                    es: match &allowed.0 {
                        Some(_) => format!("El puerto {port} no está permitido. Puertos permitidos: {allowed}."),
                        None => format!("El puerto {port} no está permitido. Puertos permitidos: del 1 al 65535."),
                    },
                }
                UrlProblem::NotAUrl(ParseError::InvalidPort) => {
                    en: "The port must be a number from 1 to 65535.",
                    es: "El puerto debe ser un número del 1 al 65535.",
                }
                UrlProblem::NotAUrl(ParseError::InvalidIpv4Address) => {
                    en: "The IPv4 address is invalid.",
                    es: "La dirección IPv4 no es válida.",
                }
                UrlProblem::NotAUrl(ParseError::InvalidIpv6Address) => {
                    en: "The IPv6 address is invalid.",
                    es: "La dirección IPv6 no es válida.",
                }
                UrlProblem::Empty | UrlProblem::NotAUrl(_) | UrlProblem::NoHost => {
                    en: "Enter a complete URL, for example https://example.com/webhooks.",
                    es: "Introduce una URL completa, por ejemplo https://ejemplo.com/webhooks.",
                }
                UrlProblem::NotHttps => {
                    en: "The URL must start with https://.",
                    es: "La URL debe empezar por https://.",
                }
                UrlProblem::NotHttp => {
                    en: "The URL must start with https:// or http://.",
                    es: "La URL debe empezar por https:// o http://.",
                }
                UrlProblem::SchemeTwice => {
                    en: "The URL starts with http:// or https:// twice. Remove one.",
                    es: "La URL empieza dos veces por http:// o https://. Quita uno.",
                }
                UrlProblem::SpaceInHost => {
                    en: "The host name must not contain spaces.",
                    es: "El nombre de host no puede contener espacios.",
                }
                UrlProblem::NotAHost => {
                    en: "The host name can only contain letters, digits, hyphens and periods.",
                    es: "El nombre de host solo puede contener letras, cifras, guiones y puntos.",
                }
                UrlProblem::Credentials => {
                    en: "The URL must not contain a user name or password. Use a custom header instead.",
                    es: "La URL no puede contener usuario ni contraseña. Usa en su lugar un encabezado personalizado.",
                }
                UrlProblem::Fragment => {
                    en: "The URL must not contain a fragment (#…).",
                    es: "La URL no puede contener un fragmento (#…).",
                }
                UrlProblem::Address(_) => {
                    en: "Events can only be sent to public addresses.",
                    es: "Solo se pueden enviar eventos a direcciones públicas.",
                }
            }
        }

        header(problem: &HeaderProblem) {
            match problem {
                HeaderProblem::TooMany => {
                    en: format!("Use at most {CUSTOM_HEADERS_MAX} custom headers."),
                    es: format!("Usa como máximo {CUSTOM_HEADERS_MAX} encabezados personalizados."),
                }
                HeaderProblem::Name(name) => {
                    en: format!("“{name}” is not a valid header name. Use 1 to {HEADER_NAME_BYTES_MAX} letters, digits \
                                 and hyphens."),
                    es: format!("«{name}» no es un nombre de encabezado válido. Usa de 1 a {HEADER_NAME_BYTES_MAX} \
                                 letras, cifras y guiones."),
                }
                HeaderProblem::Value(name) => {
                    en: format!("The value of {name} is invalid. Use at most {HEADER_VALUE_BYTES_MAX} visible ASCII \
                                 characters, with spaces only between them."),
                    es: format!("El valor de {name} no es válido. Usa como máximo {HEADER_VALUE_BYTES_MAX} caracteres \
                                 ASCII visibles, con espacios solo entre ellos."),
                }
                HeaderProblem::Duplicate(name) => {
                    en: format!("Enter the header {name} only once."),
                    es: format!("Introduce el encabezado {name} una sola vez."),
                }
                HeaderProblem::SetByRecadero(name) => {
                    en: format!("The header {name} is set by Recadero."),
                    es: format!("Recadero establece el encabezado {name}."),
                }
                HeaderProblem::ConnectionHeader(name) => {
                    en: format!("The header {name} belongs to the HTTP connection and cannot be set."),
                    es: format!("El encabezado {name} pertenece a la conexión HTTP y no se puede establecer."),
                }
            }
        }

        /// Why an attempt failed, with the time limit that it had.
        failure(cause: FailureCause, time_limit: &str) {
            match cause.reason {
                FailureReason::Timeout => {
                    en: format!("Timed out after {time_limit}"),
                    es: format!("Sin respuesta en {time_limit}"),
                }
                FailureReason::Dns => { en: "DNS lookup failed", es: "Error de DNS" }
                FailureReason::Connect => { en: "Connection failed", es: "Error de conexión" }
                FailureReason::Tls => { en: "TLS or certificate error", es: "Error de TLS o de certificado" }
                FailureReason::Protocol => { en: "Invalid HTTP response", es: "Respuesta HTTP no válida" }
                FailureReason::Status => {
                    en: format!("HTTP {}", cause.status.unwrap_or_default()),
                    es: format!("HTTP {}", cause.status.unwrap_or_default()),
                }
                FailureReason::Blocked => { en: "Address not allowed", es: "Dirección no permitida" }
                FailureReason::Auth => { en: "No access token", es: "Sin token de acceso" }
            }
        }

        /// Why an event was rejected.
        rejection(reason: RejectReason) -> Text {
            match reason {
                RejectReason::InvalidProperties => {
                    en: "Unreadable message properties",
                    es: "Propiedades del mensaje ilegibles",
                }
                RejectReason::TooLarge => { en: "Too large", es: "Demasiado grande" }
                RejectReason::NotJson => { en: "Invalid JSON", es: "JSON no válido" }
                RejectReason::NotAnObject => { en: "Not a JSON object", es: "No es un objeto JSON" }
                RejectReason::MissingWorkspaceId => {
                    en: "Missing workspace ID",
                    es: "Falta el ID del espacio de trabajo",
                }
                RejectReason::InvalidWorkspaceId => {
                    en: "Invalid workspace ID",
                    es: "ID de espacio de trabajo no válido",
                }
                RejectReason::MissingEventId => { en: "Missing event ID", es: "Falta el ID del evento" }
                RejectReason::EventIdMismatch => { en: "Different event IDs", es: "ID de evento distintos" }
                RejectReason::InvalidEventId => { en: "Invalid event ID", es: "ID de evento no válido" }
                RejectReason::EventTypeMismatch => { en: "Different event types", es: "Tipos de evento distintos" }
                RejectReason::UnknownEventType => { en: "Unknown event type", es: "Tipo de evento desconocido" }
                RejectReason::MissingEventType => { en: "No event type", es: "Sin tipo de evento" }
                RejectReason::IdConflict => { en: "Known ID with other content", es: "ID conocido con otro contenido" }
                RejectReason::MissingPayload => { en: "No payload", es: "Sin contenido" }
                RejectReason::StoreError => { en: "Refused by the store", es: "Rechazado por el almacén de datos" }
            }
        }
    }
}
