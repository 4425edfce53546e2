//! Explains a failed attempt to the owner of the endpoint: what happened, the likely cause, and what to do.
//!
//! The API's log, the console and the e-mails all use this table, so a customer and the support that helps them read the
//! same words. Explanations are not stored: they follow from the row and the policy.

use super::FailureCause;
use crate::attempts::remark::{CertificateFault, Remark};
use crate::decide::attempt::{FailureReason, Outcome, SuccessRule};
use crate::decide::policy::Policy;
use crate::store::records::AttemptRow;
use crate::wording::Locale;

/// Why an attempt failed, in whole sentences.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    /// What happened.
    pub what: String,
    /// The likely cause.
    pub cause: String,
    /// What the owner can do.
    pub action: String,
}

impl Explanation {
    /// Explains a kind of failure.
    pub fn of(locale: Locale, cause: FailureCause, policy: &Policy) -> Self {
        Self::with_remark(locale, cause, None, policy)
    }

    /// Explains a row of the log, whose first remark tells the problems of certificates apart. `None` if it has not failed.
    pub fn of_row(locale: Locale, row: &AttemptRow, policy: &Policy) -> Option<Self> {
        let Outcome::Failed(reason) = row.outcome else { return None };
        let cause = FailureCause { reason, status: row.status };
        let entry = match (reason, row.status) {
            (FailureReason::Status, Some(400 | 422 | 500)) if row.batch.is_some() => &BATCH_CONTENT,
            (FailureReason::Status, Some(403)) if row.is_split() => &BATCH_FORBIDDEN,
            (FailureReason::Status, Some(413)) if row.is_split() => &BATCH_TOO_LARGE,
            (FailureReason::Timeout, _) if row.is_split() => &BATCH_TIMEOUT,
            _ => return Some(Self::with_remark(locale, cause, row.remarks.first(), policy)),
        };
        Some(Self::of_entry(locale, entry, cause, policy))
    }

    /// Explains a kind of failure with the first remark on its attempt.
    pub fn with_remark(locale: Locale, cause: FailureCause, remark: Option<&Remark>, policy: &Policy) -> Self {
        let entry = match cause.reason {
            FailureReason::Status => by_status(cause.status.unwrap_or_default(), policy.success),
            FailureReason::Tls => by_tls_remark(remark),
            FailureReason::Timeout => &TIMEOUT,
            FailureReason::Dns => &DNS,
            FailureReason::Connect => &CONNECT,
            FailureReason::Protocol => &PROTOCOL,
            FailureReason::Blocked => &BLOCKED,
            FailureReason::Auth => &ACCESS_TOKEN,
        };
        Self::of_entry(locale, entry, cause, policy)
    }

    fn of_entry(locale: Locale, entry: &Entry, cause: FailureCause, policy: &Policy) -> Self {
        let success = match locale {
            Locale::En => policy.success.in_words("a status from 200 to 299", "or"),
            Locale::Es => policy.success.in_words("un código de 200 a 299", "o"),
        };
        let status = cause.status.unwrap_or_default().to_string();
        let timeout = locale.duration(policy.timeout);
        let fill = |text: &str| {
            text.replace("{status}", &status).replace("{success}", &success).replace("{timeout}", &timeout)
        };
        let [what, cause, action] = match locale {
            Locale::En => entry.en,
            Locale::Es => entry.es,
        }
        .map(fill);
        Self { what, cause, action }
    }
}

/// What happened, the likely cause and what to do, in each language. `{status}` is the status of the response, `{success}`
/// what counts as delivered, and `{timeout}` the time limit of an attempt.
struct Entry {
    en: [&'static str; 3],
    es: [&'static str; 3],
}

fn by_status(status: u16, success: SuccessRule) -> &'static Entry {
    match status {
        _ if success.accepts(status) => &EARLIER_RULE,
        202 => &ACCEPTED,
        204 => &NO_CONTENT,
        200..=299 => &OTHER_SUCCESS,
        301..=303 | 307 | 308 => &REDIRECT,
        400 | 415 | 422 => &BAD_REQUEST,
        401 => &UNAUTHORIZED,
        403 => &FORBIDDEN,
        404 => &NOT_FOUND,
        405 => &METHOD,
        410 => &GONE,
        413 => &TOO_LARGE,
        429 => &TOO_MANY,
        502..=504 => &GATEWAY,
        500..=599 => &SERVER_ERROR,
        _ => &OTHER_STATUS,
    }
}

fn by_tls_remark(remark: Option<&Remark>) -> &'static Entry {
    match remark {
        Some(Remark::Certificate(CertificateFault::Expired, _)) => &CERTIFICATE_EXPIRED,
        Some(Remark::Certificate(CertificateFault::Name, _)) => &CERTIFICATE_NAME,
        Some(Remark::Certificate(CertificateFault::Signature, _) | Remark::UnknownIssuer) => &CERTIFICATE_ISSUER,
        _ => &TLS,
    }
}

const ACCEPTED: Entry = Entry {
    en: [
        "Your server answered 202, but only {success} counts as delivered.",
        "It probably accepted the event to process it later, so it may get the same event several times.",
        "Make it answer {success} once it has stored the event.",
    ],
    es: [
        "Tu servidor respondió 202, pero solo {success} cuenta como entregado.",
        "Es probable que aceptara el evento para procesarlo después, así que puede recibirlo varias veces.",
        "Haz que responda {success} en cuanto haya guardado el evento.",
    ],
};

const NO_CONTENT: Entry = Entry {
    en: [
        "Your server answered 204, but only {success} counts as delivered.",
        "It probably processed the event: many frameworks answer 204 when the response has no body.",
        "Make it answer {success}. The body can stay empty.",
    ],
    es: [
        "Tu servidor respondió 204, pero solo {success} cuenta como entregado.",
        "Es probable que procesara el evento: muchos frameworks responden 204 si la respuesta no tiene cuerpo.",
        "Haz que responda {success}. El cuerpo puede quedar vacío.",
    ],
};

const OTHER_SUCCESS: Entry = Entry {
    en: [
        "Your server answered {status}, but only {success} counts as delivered.",
        "It probably processed the event, so it may get the same event several times.",
        "Make it answer {success}.",
    ],
    es: [
        "Tu servidor respondió {status}, pero solo {success} cuenta como entregado.",
        "Es probable que procesara el evento, así que puede recibirlo varias veces.",
        "Haz que responda {success}.",
    ],
};

const EARLIER_RULE: Entry = Entry {
    en: [
        "Your server answered {status}, which did not count as delivered at the time.",
        "The rule has changed since: {success} counts as delivered.",
        "Your server needs no change.",
    ],
    es: [
        "Tu servidor respondió {status}, que en ese momento no contaba como entregado.",
        "La regla ha cambiado: {success} cuenta como entregado.",
        "No tienes que cambiar nada en tu servidor.",
    ],
};

const REDIRECT: Entry = Entry {
    en: [
        "Your server answered {status}, a redirect. Redirects are not followed, and only {success} counts as delivered.",
        "The URL probably differs from the final one by https, www or a slash at its end, or leads to a sign-in page.",
        "Set the webhook's URL to the final one. The response's Location header shows it.",
    ],
    es: [
        "Tu servidor respondió {status}, una redirección. Las redirecciones no se siguen y solo {success} cuenta como \
         entregado.",
        "Es probable que la URL difiera de la definitiva en https, www o una barra final, o que lleve a un inicio de sesión.",
        "Cambia la URL del webhook por la definitiva. Aparece en el encabezado Location de la respuesta.",
    ],
};

const BAD_REQUEST: Entry = Entry {
    en: [
        "Your server answered {status}: it refused the content of the event.",
        "It probably expects other fields or another type of event, or its check of the signature failed.",
        "Read its response, and make it answer {success} also to events that it does not use.",
    ],
    es: [
        "Tu servidor respondió {status}: rechazó el contenido del evento.",
        "Es probable que espere otros campos u otro tipo de evento, o que fallara su comprobación de la firma.",
        "Lee su respuesta y haz que responda {success} también a los eventos que no usa.",
    ],
};

const UNAUTHORIZED: Entry = Entry {
    en: [
        "Your server answered 401: it did not accept the credentials or the signature.",
        "A password, key or signing secret has probably changed on one side only.",
        "Compare the webhook's credentials, headers and signing secret with those that your server expects.",
    ],
    es: [
        "Tu servidor respondió 401: no aceptó las credenciales o la firma.",
        "Es probable que una contraseña, una clave o el secreto de firma haya cambiado solo en un lado.",
        "Compara las credenciales, los encabezados y el secreto de firma del webhook con los que espera tu servidor.",
    ],
};

const FORBIDDEN: Entry = Entry {
    en: [
        "Your server answered 403: it denied access.",
        "A firewall, a bot filter or a CSRF check probably blocks the request, or the signature was refused.",
        "Allow POST requests to this URL without those checks, and compare the signing secret.",
    ],
    es: [
        "Tu servidor respondió 403: denegó el acceso.",
        "Es probable que un firewall, un filtro de bots o una comprobación CSRF bloquee la solicitud, o que se rechazara \
         la firma.",
        "Permite las solicitudes POST a esta URL sin esos controles y revisa el secreto de firma.",
    ],
};

const NOT_FOUND: Entry = Entry {
    en: [
        "Your server answered 404: there is nothing at this URL.",
        "The path probably has a typo, or the automation behind it was moved, turned off or deleted.",
        "Copy the URL again from the receiving application, and check that it is turned on there.",
    ],
    es: [
        "Tu servidor respondió 404: no hay nada en esta URL.",
        "Es probable que la ruta tenga un error o que la automatización se haya movido, desactivado o eliminado.",
        "Vuelve a copiar la URL de la aplicación que recibe los eventos y comprueba que allí esté activada.",
    ],
};

const METHOD: Entry = Entry {
    en: [
        "Your server answered 405: this URL does not accept POST requests.",
        "It is probably the address of a web page, or of a route that only answers GET.",
        "Allow POST on this route, or use the URL that is meant for webhooks.",
    ],
    es: [
        "Tu servidor respondió 405: esta URL no acepta solicitudes POST.",
        "Es probable que sea la dirección de una página web o de una ruta que solo responde a GET.",
        "Permite POST en esta ruta o usa la URL prevista para webhooks.",
    ],
};

const GONE: Entry = Entry {
    en: [
        "Your server answered 410: this URL is gone for good.",
        "The automation behind it was probably deleted or turned off.",
        "Give the webhook a new URL, or delete it if you do not need it.",
    ],
    es: [
        "Tu servidor respondió 410: esta URL ha dejado de existir.",
        "Es probable que la automatización se haya eliminado o desactivado.",
        "Pon una URL nueva en el webhook, o elimínalo si no lo necesitas.",
    ],
};

const TOO_LARGE: Entry = Entry {
    en: [
        "Your server answered 413: the event is too large for it.",
        "Your web server or framework probably limits the size of requests.",
        "Raise that limit, such as client_max_body_size in nginx or limit in Express.",
    ],
    es: [
        "Tu servidor respondió 413: el evento es demasiado grande para él.",
        "Es probable que tu servidor web o tu framework limite el tamaño de las solicitudes.",
        "Aumenta ese límite, por ejemplo client_max_body_size en nginx o limit en Express.",
    ],
};

const TOO_MANY: Entry = Entry {
    en: [
        "Your server answered 429: it gets more requests than it allows.",
        "Events probably arrive faster than its rate limit permits, or its plan is used up.",
        "Limit the rate in the webhook's settings, or raise the limit of the receiving application.",
    ],
    es: [
        "Tu servidor respondió 429: recibe más solicitudes de las que admite.",
        "Es probable que los eventos lleguen más rápido de lo que permite, o que su plan se haya agotado.",
        "Limita la velocidad en la configuración del webhook o aumenta el límite de la aplicación que los recibe.",
    ],
};

const GATEWAY: Entry = Entry {
    en: [
        "Your server answered {status}: the application is not available.",
        "It is probably stopped, restarting or overloaded, and a proxy answers in its place.",
        "Check that the application runs, and that the proxy reaches it.",
    ],
    es: [
        "Tu servidor respondió {status}: la aplicación no está disponible.",
        "Es probable que esté detenida, reiniciándose o sobrecargada, y que un proxy responda en su lugar.",
        "Comprueba que la aplicación esté en marcha y que el proxy llegue a ella.",
    ],
};

const SERVER_ERROR: Entry = Entry {
    en: [
        "Your server answered {status}: it had an error while it handled the event.",
        "Its code, or a service that it needs, probably failed.",
        "Look for the error in its response and in its own log.",
    ],
    es: [
        "Tu servidor respondió {status}: tuvo un error al procesar el evento.",
        "Es probable que fallara su código o un servicio del que depende.",
        "Busca el error en su respuesta y en su propio registro.",
    ],
};

const OTHER_STATUS: Entry = Entry {
    en: [
        "Your server answered {status}, but only {success} counts as delivered.",
        "The application, or a proxy in front of it, probably refused the request.",
        "Read its response, and make it answer {success}.",
    ],
    es: [
        "Tu servidor respondió {status}, pero solo {success} cuenta como entregado.",
        "Es probable que la aplicación, o un proxy situado delante, rechazara la solicitud.",
        "Lee su respuesta y haz que responda {success}.",
    ],
};

const TIMEOUT: Entry = Entry {
    en: [
        "Your server did not answer within {timeout}.",
        "It probably does its work before it answers, or a firewall drops the request. It may still have got the event.",
        "Make it answer {success} at once, and do the work afterwards.",
    ],
    es: [
        "Tu servidor no respondió en {timeout}.",
        "Es probable que haga su trabajo antes de responder, o que un firewall descarte la solicitud. Aun así, puede haber \
         recibido el evento.",
        "Haz que responda {success} de inmediato y que trabaje después.",
    ],
};

const BATCH_CONTENT: Entry = Entry {
    en: [
        "Your server answered {status} to a batch.",
        "It probably failed on an event in it, or does not expect the body of a batch, which is a list of events.",
        "Look for the error in its response and in its own log. If it cannot read batches, turn them off.",
    ],
    es: [
        "Tu servidor respondió {status} a un lote.",
        "Es probable que fallara con un evento del lote o que no espere ese cuerpo, que es una lista de eventos.",
        "Busca el error en su respuesta y en su propio registro. Si no puede leer lotes, desactívalos.",
    ],
};

const BATCH_FORBIDDEN: Entry = Entry {
    en: [
        "Your server answered 403 to a batch.",
        "A firewall in front of it probably refuses large requests, or something in one of the events.",
        "If this happens often, look at the firewall's log, or lower the maximum bytes per request in the webhook's settings.",
    ],
    es: [
        "Tu servidor respondió 403 a un lote.",
        "Es probable que un cortafuegos rechace las solicitudes grandes o algo que contiene uno de los eventos.",
        "Si ocurre a menudo, revisa el registro del cortafuegos o reduce el máximo de bytes por solicitud del webhook.",
    ],
};

const BATCH_TOO_LARGE: Entry = Entry {
    en: [
        "Your server answered 413: the batch is too large for it.",
        "Your web server or framework probably limits the size of requests.",
        "If this happens often, raise that limit, or lower the maximum bytes per request in the webhook's settings.",
    ],
    es: [
        "Tu servidor respondió 413: el lote es demasiado grande para él.",
        "Es probable que tu servidor web o tu framework limite el tamaño de las solicitudes.",
        "Si ocurre a menudo, aumenta ese límite o reduce el máximo de bytes por solicitud del webhook.",
    ],
};

const BATCH_TIMEOUT: Entry = Entry {
    en: [
        "Your server did not answer a batch within {timeout}.",
        "It probably handles each event before it answers. It may still have got the events.",
        "Make it answer {success} at once, or lower the maximum events per request in the webhook's settings.",
    ],
    es: [
        "Tu servidor no respondió a un lote en {timeout}.",
        "Es probable que procese cada evento antes de responder. Aun así, puede haber recibido los eventos.",
        "Haz que responda {success} de inmediato o reduce el máximo de eventos por solicitud del webhook.",
    ],
};

const DNS: Entry = Entry {
    en: [
        "The host name of the URL has no public address.",
        "It probably has a typo, its domain has expired, or it only exists in a private network.",
        "Check the spelling of the URL, and the DNS record of its host name.",
    ],
    es: [
        "El nombre de host de la URL no tiene una dirección pública.",
        "Es probable que tenga un error, que su dominio haya caducado o que solo exista en una red privada.",
        "Revisa cómo está escrita la URL y el registro DNS de su nombre de host.",
    ],
};

const CONNECT: Entry = Entry {
    en: [
        "No connection to your server could be opened.",
        "It is probably stopped or listens on another port, or a firewall refuses the connection.",
        "Check that it runs, and that the port of the URL can be reached from the internet.",
    ],
    es: [
        "No se pudo abrir una conexión con tu servidor.",
        "Es probable que esté detenido o use otro puerto, o que un firewall rechace la conexión.",
        "Comprueba que esté en marcha y que el puerto de la URL sea accesible desde internet.",
    ],
};

const CERTIFICATE_EXPIRED: Entry = Entry {
    en: [
        "The certificate of your server has expired.",
        "Its automatic renewal has probably stopped, or the server has not loaded the new certificate.",
        "Renew the certificate, and reload the web server.",
    ],
    es: [
        "El certificado de tu servidor ha caducado.",
        "Es probable que su renovación automática se haya detenido o que el servidor no haya cargado el nuevo.",
        "Renueva el certificado y recarga el servidor web.",
    ],
};

const CERTIFICATE_NAME: Entry = Entry {
    en: [
        "The certificate of your server is for another host name.",
        "The URL probably has a name that the certificate does not list, such as one with or without www.",
        "Use a name from the certificate in the URL, or get a certificate for this name.",
    ],
    es: [
        "El certificado de tu servidor es para otro nombre de host.",
        "Es probable que la URL use un nombre que no figura en el certificado, por ejemplo con o sin www.",
        "Usa en la URL un nombre del certificado o consigue un certificado para este nombre.",
    ],
};

const CERTIFICATE_ISSUER: Entry = Entry {
    en: [
        "The certificate of your server is not from a trusted authority.",
        "It is probably self-signed, or the server does not send its intermediate certificates.",
        "Install a certificate from a public authority, with its full chain.",
    ],
    es: [
        "El certificado de tu servidor no es de una autoridad de confianza.",
        "Es probable que sea autofirmado o que el servidor no envíe sus certificados intermedios.",
        "Instala un certificado de una autoridad pública, con su cadena completa.",
    ],
};

const TLS: Entry = Entry {
    en: [
        "No secure connection to your server could be made.",
        "Its certificate is probably not valid, it asks for a client certificate, or it has no current TLS on this port.",
        "Check its certificate and its TLS settings. The error of the attempt names the problem.",
    ],
    es: [
        "No se pudo establecer una conexión segura con tu servidor.",
        "Es probable que su certificado no sea válido, que pida un certificado de cliente o que no tenga un TLS actual en \
         este puerto.",
        "Revisa su certificado y su configuración de TLS. El error del intento indica el problema.",
    ],
};

const PROTOCOL: Entry = Entry {
    en: [
        "Your server closed the connection, or its answer was not HTTP.",
        "It probably crashed or restarted during the request, or the URL has the wrong port.",
        "Check the port of the URL, and look for a crash in the server's log.",
    ],
    es: [
        "Tu servidor cerró la conexión o su respuesta no era HTTP.",
        "Es probable que fallara o se reiniciara durante la solicitud, o que el puerto de la URL sea incorrecto.",
        "Revisa el puerto de la URL y busca un fallo en el registro del servidor.",
    ],
};

const BLOCKED: Entry = Entry {
    en: [
        "The request was not sent, because the URL is not allowed.",
        "It probably points to a private address, or has a scheme or port that is not allowed.",
        "Use an https URL that can be reached from the internet.",
    ],
    es: [
        "La solicitud no se envió porque la URL no está permitida.",
        "Es probable que apunte a una dirección privada o que use un esquema o un puerto no permitido.",
        "Usa una URL https accesible desde internet.",
    ],
};

const ACCESS_TOKEN: Entry = Entry {
    en: [
        "The request was not sent, because your token server gave no access token.",
        "The client id, secret or scope has probably changed, or the token server is down.",
        "Check the OAuth 2.0 credentials in the webhook's settings.",
    ],
    es: [
        "La solicitud no se envió porque tu servidor de tokens no emitió un token de acceso.",
        "Es probable que haya cambiado el ID de cliente, el secreto o el ámbito, o que el servidor de tokens esté caído.",
        "Revisa las credenciales de OAuth 2.0 en la configuración del webhook.",
    ],
};

#[cfg(test)]
mod tests {
    use std::collections::HashSet;
    use std::time::Duration;

    use super::*;

    fn status(status: u16) -> FailureCause {
        FailureCause { reason: FailureReason::Status, status: Some(status) }
    }

    #[test]
    fn every_failure_has_three_sentences_in_both_languages() {
        let others = FailureReason::ALL.map(|reason| FailureCause { reason, status: None });
        for cause in (100..=999).map(status).chain(others) {
            let [en, es] = [Locale::En, Locale::Es].map(|locale| Explanation::of(locale, cause, &Policy::default()));
            for (en, es) in [(&en.what, &es.what), (&en.cause, &es.cause), (&en.action, &es.action)] {
                assert!(
                    en != es && [en, es].iter().all(|text| text.ends_with('.') && !text.contains('{')),
                    "{en} {es}"
                );
            }
            let code = cause.status.map(|status| status.to_string()).unwrap_or_default();
            assert!(en.what.contains(&code) && es.what.contains(&code), "{cause:?}");
        }
    }

    #[test]
    fn the_common_statuses_each_have_their_own_cause() {
        let cause = |code| Explanation::of(Locale::En, status(code), &Policy::default()).cause;
        assert_eq!([202, 204, 302, 401, 404, 413, 500, 418].map(cause).into_iter().collect::<HashSet<_>>().len(), 8);
    }

    #[test]
    fn an_explanation_follows_the_success_rule_and_the_time_limit() {
        let policy = Policy { success: SuccessRule::Any2xx, timeout: Duration::from_secs(12), ..Policy::default() };
        let explain = |cause| Explanation::of(Locale::En, cause, &policy);
        assert!(explain(status(302)).what.ends_with("only a status from 200 to 299 counts as delivered."));
        assert_eq!(explain(status(204)).action, "Your server needs no change.");
        let timeout = FailureCause { reason: FailureReason::Timeout, status: None };
        assert_eq!(explain(timeout).what, "Your server did not answer within 12 seconds.");
    }

    #[test]
    fn a_name_in_a_certificate_does_not_choose_the_explanation() {
        let words = "certificate not valid for name \"expired.example\"".to_owned();
        assert_eq!(by_tls_remark(Some(&Remark::Certificate(CertificateFault::Name, words))).en, CERTIFICATE_NAME.en);
    }
}
