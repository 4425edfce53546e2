//! The sentences of the explanations.

use crate::Text;

/// What happened, the likely cause and what to do. `{status}` is the status of the response, `{success}` what counts as
/// delivered, and `{timeout}` the time limit of an attempt.
pub type Sentences = [Text; 3];

texts! {
    Explanations {
        any_2xx { en: "a status from 200 to 299", es: "un código de 200 a 299" }
        accepted -> Sentences {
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
        }
        no_content -> Sentences {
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
        }
        other_success -> Sentences {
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
        }
        /// What to do about these three, if the owner may choose the statuses.
        accept_status {
            en: "Set this webhook to count {status} as delivered, or make your server answer {success}.",
            es: "Configura este webhook para que {status} cuente como entregado, o haz que tu servidor responda {success}.",
        }
        earlier_rule -> Sentences {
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
        }
        redirect -> Sentences {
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
        }
        bad_request -> Sentences {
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
        }
        unauthorized -> Sentences {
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
        }
        forbidden -> Sentences {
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
        }
        not_found -> Sentences {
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
        }
        method -> Sentences {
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
        }
        channel_gone -> Sentences {
            en: [
                "The chat service answered {status}: it has no channel at this URL.",
                "The channel or its URL was deleted or archived, or a part of the URL is missing.",
                "Copy a new URL from the channel, and paste it into this webhook.",
            ],
            es: [
                "El servicio de chat respondió {status}: no hay ningún canal en esta URL.",
                "El canal o su URL se eliminaron o se archivaron, o falta una parte de la URL.",
                "Copia una URL nueva del canal y pégala en este webhook.",
            ],
        }
        channel_busy -> Sentences {
            en: [
                "The chat service answered 429: it asks for a pause.",
                "The channel gets too many messages, perhaps from other apps as well.",
                "If this happens often, select fewer events or set a lower rate.",
            ],
            es: [
                "El servicio de chat respondió 429: pide una pausa.",
                "El canal recibe demasiados mensajes, quizá también de otras aplicaciones.",
                "Si ocurre a menudo, selecciona menos eventos o fija un ritmo más bajo.",
            ],
        }
        gone -> Sentences {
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
        }
        too_large -> Sentences {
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
        }
        too_many -> Sentences {
            en: [
                "Your server answered 429: it gets more requests than it allows.",
                "Events probably arrive faster than its rate limit permits, or its allowance is used up.",
                "Limit the rate in the webhook's settings, or raise the limit of the receiving application.",
            ],
            es: [
                "Tu servidor respondió 429: recibe más solicitudes de las que admite.",
                "Es probable que los eventos lleguen más rápido de lo que permite, o que su cupo se haya agotado.",
                "Limita la velocidad en la configuración del webhook o aumenta el límite de la aplicación que los recibe.",
            ],
        }
        gateway -> Sentences {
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
        }
        server_error -> Sentences {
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
        }
        other_status -> Sentences {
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
        }
        timeout -> Sentences {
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
        }
        batch_content -> Sentences {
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
        }
        batch_forbidden -> Sentences {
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
        }
        batch_too_large -> Sentences {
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
        }
        batch_timeout -> Sentences {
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
        }
        dns -> Sentences {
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
        }
        denied_by_proxy -> Sentences {
            en: [
                "The platform's proxy refused to connect to your server.",
                "Its rules probably do not allow the address or the port of the URL.",
                "Use a public address and the port 443, or ask the platform's support to allow this destination.",
            ],
            es: [
                "El proxy de la plataforma rechazó la conexión con tu servidor.",
                "Es probable que sus reglas no permitan la dirección o el puerto de la URL.",
                "Usa una dirección pública y el puerto 443, o pide al soporte de la plataforma que permita este destino.",
            ],
        }
        connect -> Sentences {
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
        }
        certificate_expired -> Sentences {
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
        }
        certificate_name -> Sentences {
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
        }
        certificate_issuer -> Sentences {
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
        }
        tls -> Sentences {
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
        }
        protocol -> Sentences {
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
        }
        blocked -> Sentences {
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
        }
        access_token -> Sentences {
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
        }
    }
}
