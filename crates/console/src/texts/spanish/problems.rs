//! What can go wrong, in Spanish.

use recadero_api::ProblemReason;
use recadero_core::decide::attempt::FailureReason;
use recadero_core::decide::event::RejectReason;
use recadero_core::failures::FailureCause;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::custom_headers::{
    CUSTOM_HEADERS_MAX, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX, HeaderProblem,
};
use recadero_core::webhook::guard::{URL_BYTES_MAX, UrlProblem};
use url::ParseError;

use super::plan_names;
use crate::texts::Text;
use crate::widgets::timestamp::duration;

pub fn problem(reason: &ProblemReason) -> String {
    match reason {
        ProblemReason::SignInRequired => "Inicia sesión para continuar.".into(),
        ProblemReason::AdminRequired => "Solo los administradores tienen acceso.".into(),
        ProblemReason::NoWorkspaceAccess => "No tienes acceso a este espacio de trabajo.".into(),
        ProblemReason::ReadOnlyAccess => "Tienes acceso de solo lectura.".into(),
        ProblemReason::ScopeRequired => "Tu acceso no incluye esta página.".into(),
        ProblemReason::PlanRequired { plan, entitled } => {
            let (plan, entitled) = (plan_names(plan), plan_names(&entitled.join(", ")));
            format!("El plan {plan} no incluye webhooks. Están disponibles en: {entitled}.")
        }

        ProblemReason::TimedOut => "La solicitud ha tardado demasiado. Inténtalo de nuevo.".into(),
        ProblemReason::TooManyRequests => "Demasiadas solicitudes. Inténtalo de nuevo en unos instantes.".into(),
        ProblemReason::TooManySignIns => {
            "Demasiadas personas están iniciando sesión. Inténtalo de nuevo en unos instantes.".into()
        }
        ProblemReason::StoreUnavailable => {
            "El servicio no está disponible en este momento. Inténtalo de nuevo en unos instantes.".into()
        }
        ProblemReason::EgressUnavailable => {
            "En este momento no podemos enviar solicitudes. No es un problema de tu servidor. Inténtalo más tarde."
                .into()
        }
        ProblemReason::BrokerUnavailable => {
            "RabbitMQ no está disponible en este momento. Inténtalo de nuevo en unos instantes.".into()
        }

        ProblemReason::PageNotFound => "Esta página no existe.".into(),
        ProblemReason::FormsOnly => "Esta página no se puede abrir directamente.".into(),
        ProblemReason::InvalidAddress => "La dirección de esta página no es válida.".into(),
        ProblemReason::InvalidWorkspaceId => {
            "El ID de un espacio de trabajo tiene de 1 a 128 letras, cifras, puntos, guiones y guiones bajos.".into()
        }
        ProblemReason::FormOfOtherSession => {
            "Este formulario se abrió en otra sesión. Recarga la página e inténtalo de nuevo.".into()
        }
        ProblemReason::FormOfOtherSite => "Este formulario se envió desde otro sitio web.".into(),
        ProblemReason::FormTooLarge { bytes_max } => {
            format!("El formulario ocupa más de {} KB o no se ha recibido completo.", bytes_max >> 10)
        }
        ProblemReason::FormAlreadyUsed => {
            "Este formulario ya ha creado un webhook. Envíalo de nuevo para crear otro.".into()
        }

        ProblemReason::EndpointNotFound => "Este webhook no existe o se ha eliminado.".into(),
        ProblemReason::EndpointUnverified => "Este webhook está pendiente de verificación. Verifícalo primero.".into(),
        ProblemReason::EndpointChanged => {
            "Otra persona ha modificado este webhook. Recarga la página e inténtalo de nuevo.".into()
        }
        ProblemReason::EndpointLimit { limit } => {
            format!("Este espacio de trabajo ha alcanzado el límite de {limit} webhooks. Elimina uno antes.")
        }
        ProblemReason::LaneChangeLimit { limit } => format!(
            "Los envíos simultáneos se han cambiado {limit} veces con eventos en cola. Inténtalo de nuevo cuando se hayan \
             entregado."
        ),
        ProblemReason::SecretLimit { limit } => {
            format!("Hay {limit} secretos activos, el máximo permitido. Finaliza antes la rotación.")
        }
        ProblemReason::SwitchLimit => "Se están habilitando y deshabilitando webhooks con demasiada frecuencia. \
                                       Inténtalo de nuevo en unos segundos."
            .into(),

        ProblemReason::EventNotFound => "Este evento no existe o ya no se conserva.".into(),
        ProblemReason::EventNotInLog { kept_for } => {
            format!("Este evento no existe o ya no se conserva. El registro conserva los eventos hasta {kept_for}.")
        }
        ProblemReason::EventWaiting => "Este evento ya está en cola.".into(),
        ProblemReason::EventNotRetrying => "Este evento ya no está a la espera de un reintento.".into(),
        ProblemReason::EventWaitsForEnabling => {
            "El webhook está deshabilitado. Habilítalo para enviar este evento.".into()
        }
        ProblemReason::EventWaitsForAnother { event } => {
            format!("Este evento está a la espera del evento {event}. Reintenta o salta ese evento.")
        }
        ProblemReason::EventBodyExpired => "El evento no se puede reenviar porque su cuerpo ya no se conserva.".into(),
        ProblemReason::NoSampleEvent { event_type } => {
            format!("No hay ningún evento de muestra del tipo {event_type}.")
        }
        ProblemReason::TooManyTestEvents => {
            "Hay demasiados eventos de prueba en curso. Inténtalo de nuevo en unos segundos.".into()
        }
        ProblemReason::RejectedEventNotFound => "Este evento ya no está en la lista.".into(),
        ProblemReason::ReceiverNotFound => "Este receptor o comportamiento no existe.".into(),

        ProblemReason::ControlCharacters => "Elimina los caracteres de control.".into(),
        ProblemReason::TooLong { chars, chars_max } => {
            format!("Usa como máximo {chars_max} caracteres. Has introducido {chars}.")
        }
        ProblemReason::InvalidUrl(problem) => url(problem),
        ProblemReason::UnverifiedUrl { cause: Some(cause), timeout } => {
            format!("Tu endpoint no devolvió el texto de verificación: {}.", failure(*cause, &duration(*timeout)))
        }
        ProblemReason::UnverifiedUrl { cause: None, .. } => {
            "Tu endpoint respondió, pero no devolvió el texto de verificación.".into()
        }
        ProblemReason::NoEventTypes => "Selecciona al menos un evento.".into(),
        ProblemReason::TooManyEventTypes { limit } => format!("Selecciona como máximo {limit} tipos de evento."),
        ProblemReason::UnknownEventType { event_type } => format!("El tipo de evento {event_type} no existe."),
        ProblemReason::EventTypeNotInPlan { event_type, plans } => {
            format!("Tu plan no incluye el tipo de evento {event_type}. Planes que lo incluyen: {}.", plan_names(plans))
        }
        ProblemReason::InvalidNumber { limit } => format!("Introduce un número del 1 al {limit}."),
        ProblemReason::InvalidHeader(problem) => header(problem),
        ProblemReason::InvalidCondition { problem } => format!("Esta condición no es válida: {problem}."),
        ProblemReason::ConditionWithoutEvent => {
            "Este evento tiene condiciones, pero no está seleccionado. Selecciónalo o bórralas.".into()
        }
        ProblemReason::InvalidHeaderLine => "Introduce un encabezado por línea, como Nombre: valor.".into(),
        ProblemReason::DuplicateHeader => "Introduce cada encabezado una sola vez.".into(),
        ProblemReason::ClientSecretNeeded => {
            "Introduce de nuevo el secreto de cliente. El actual es para otro servidor de tokens.".into()
        }
        ProblemReason::InvalidCertificate(problem) => certificate(problem),
        ProblemReason::MissingClientId => "Introduce el ID de cliente.".into(),
        ProblemReason::InvalidTokenParameters { limit } => format!(
            "Introduce hasta {limit} parámetros, uno por línea, como audience=https://api.example.com. El tipo de concesión, el \
             ámbito y las credenciales del cliente tienen sus propios campos."
        ),
        ProblemReason::InvalidUsername => "Introduce un nombre sin dos puntos.".into(),
        ProblemReason::InvalidTime => "Introduce una fecha y hora, por ejemplo 2026-01-31T08:00:00.".into(),
    }
}

fn certificate(problem: &CertificateProblem) -> String {
    match problem {
        CertificateProblem::NoCertificate => {
            "Pega un certificado en formato PEM. Empieza por -----BEGIN CERTIFICATE-----."
        }
        CertificateProblem::Expired(_) => "Este certificado ha caducado.",
        CertificateProblem::NoTls => "Un certificado de cliente requiere una URL que empiece por https://.",
        CertificateProblem::NoKey => {
            "Pega una clave privada en formato PEM. Empieza por -----BEGIN PRIVATE KEY----- o similar."
        }
        CertificateProblem::EncryptedKey => "Esta clave está cifrada. Quítale antes la contraseña.",
        CertificateProblem::UnsupportedKey => {
            "Esta clave no es compatible. Usa RSA de 2048 a 4096 bits, ECDSA con P-256 o P-384, o Ed25519."
        }
        CertificateProblem::OtherKey => "Esta clave no corresponde al primer certificado.",
    }
    .into()
}

fn url(problem: &UrlProblem) -> String {
    match problem {
        UrlProblem::TooLong => format!("La URL no puede tener más de {URL_BYTES_MAX} bytes."),
        UrlProblem::Port { port, allowed } => match &allowed.0 {
            Some(_) => format!("El puerto {port} no está permitido. Puertos permitidos: {allowed}."),
            None => format!("El puerto {port} no está permitido. Puertos permitidos: del 1 al 65535."),
        },
        UrlProblem::NotAUrl(ParseError::InvalidPort) => "El puerto debe ser un número del 1 al 65535.".into(),
        UrlProblem::NotAUrl(ParseError::InvalidIpv4Address) => "La dirección IPv4 no es válida.".into(),
        UrlProblem::NotAUrl(ParseError::InvalidIpv6Address) => "La dirección IPv6 no es válida.".into(),
        UrlProblem::Empty | UrlProblem::NotAUrl(_) | UrlProblem::NoHost => {
            "Introduce una URL completa, por ejemplo https://ejemplo.com/webhooks.".into()
        }
        UrlProblem::NotHttps => "La URL debe empezar por https://.".into(),
        UrlProblem::NotHttp => "La URL debe empezar por https:// o http://.".into(),
        UrlProblem::SchemeTwice => "La URL empieza dos veces por http:// o https://. Quita uno.".into(),
        UrlProblem::SpaceInHost => "El nombre de host no puede contener espacios.".into(),
        UrlProblem::NotAHost => "El nombre de host solo puede contener letras, cifras, guiones y puntos.".into(),
        UrlProblem::Credentials => {
            "La URL no puede contener usuario ni contraseña. Usa en su lugar un encabezado personalizado.".into()
        }
        UrlProblem::Fragment => "La URL no puede contener un fragmento (#…).".into(),
        UrlProblem::Address(_) => "Solo se pueden enviar eventos a direcciones públicas.".into(),
    }
}

fn header(problem: &HeaderProblem) -> String {
    match problem {
        HeaderProblem::TooMany => format!("Usa como máximo {CUSTOM_HEADERS_MAX} encabezados personalizados."),
        HeaderProblem::Name(name) => format!(
            "«{name}» no es un nombre de encabezado válido. Usa de 1 a {HEADER_NAME_BYTES_MAX} letras, cifras y guiones."
        ),
        HeaderProblem::Value(name) => format!(
            "El valor de {name} no es válido. Usa como máximo {HEADER_VALUE_BYTES_MAX} caracteres ASCII visibles, con \
             espacios solo entre ellos."
        ),
        HeaderProblem::Duplicate(name) => format!("Introduce el encabezado {name} una sola vez."),
        HeaderProblem::SetByRecadero(name) => format!("Recadero establece el encabezado {name}."),
        HeaderProblem::ConnectionHeader(name) => {
            format!("El encabezado {name} pertenece a la conexión HTTP y no se puede establecer.")
        }
    }
}

/// Why an attempt failed.
pub fn failure(cause: FailureCause, time_limit: &str) -> String {
    match cause.reason {
        FailureReason::Timeout => format!("Sin respuesta en {time_limit}"),
        FailureReason::Dns => "Error de DNS".into(),
        FailureReason::Connect => "Error de conexión".into(),
        FailureReason::Tls => "Error de TLS o de certificado".into(),
        FailureReason::Protocol => "Respuesta HTTP no válida".into(),
        FailureReason::Status => format!("HTTP {}", cause.status.unwrap_or_default()),
        FailureReason::Blocked => "Dirección no permitida".into(),
        FailureReason::Auth => "Sin token de acceso".into(),
    }
}

/// Why an event was rejected.
pub fn rejection(reason: RejectReason) -> Text {
    match reason {
        RejectReason::InvalidProperties => "Propiedades del mensaje ilegibles",
        RejectReason::TooLarge => "Demasiado grande",
        RejectReason::NotJson => "JSON no válido",
        RejectReason::NotAnObject => "No es un objeto JSON",
        RejectReason::MissingWorkspaceId => "Falta el ID del espacio de trabajo",
        RejectReason::InvalidWorkspaceId => "ID de espacio de trabajo no válido",
        RejectReason::MissingEventId => "Falta el ID del evento",
        RejectReason::EventIdMismatch => "ID de evento distintos",
        RejectReason::InvalidEventId => "ID de evento no válido",
        RejectReason::EventTypeMismatch => "Tipos de evento distintos",
        RejectReason::UnknownEventType => "Tipo de evento desconocido",
        RejectReason::MissingEventType => "Sin tipo de evento",
        RejectReason::MissingPayload => "Sin contenido",
        RejectReason::StoreError => "Rechazado por el almacén de datos",
    }
}
