//! The sentences of the explanations.

use recadero_core::advice::cause::Cause;

use crate::Text;

/// What happened, the likely cause and what to do. `{status}` is the status of the response, `{success}` what counts as
/// delivered, and `{timeout}` the time limit of an attempt.
pub type Sentences = [Text; 3];

texts! {
    Explanations {
        any_2xx { en: "a status from 200 to 299", es: "un código de 200 a 299" }
        /// What to do about a status that the owner may accept.
        accept_status {
            en: "Check that the event has arrived. If it has, set this webhook to count {status} as delivered.",
            es: "Comprueba que el evento haya llegado. Si es así, configura este webhook para que {status} cuente como \
                 entregado.",
        }
        /// What to do about 429s, if the endpoint has a rate.
        lower_rate {
            en: "Lower the webhook's maximum rate, or raise the limit of the receiving application.",
            es: "Baja el ritmo máximo del webhook o aumenta el límite de la aplicación que recibe los eventos.",
        }
        /// Follows the advice on a timeout, if the endpoint has several lanes.
        fewer_lanes {
            en: "If it cannot take so many requests at once, lower Simultaneous deliveries in the advanced settings.",
            es: "Si no admite tantas solicitudes a la vez, reduce Envíos simultáneos en la configuración avanzada.",
        }
        sentences(cause: Cause) -> Sentences {
            match cause {
                Cause::Delivered => {
                    en: [
                        "Your server answered {status}.",
                        "It has accepted the event.",
                        "Your server needs no change.",
                    ],
                    es: [
                        "Tu servidor respondió {status}.",
                        "Ha aceptado el evento.",
                        "No tienes que cambiar nada en tu servidor.",
                    ],
                }
                Cause::WebPage => {
                    en: [
                        "A web page answered {status}, which counts as delivered.",
                        "Some scripts do that. So does a sign-in page, a captcha, or the home page of WordPress with \
                         plain permalinks.",
                        "Check that the event has arrived. If it has not, correct the URL.",
                    ],
                    es: [
                        "Respondió una página web con {status}, que cuenta como entregado.",
                        "Algunos scripts lo hacen. También un inicio de sesión, un captcha o la portada de WordPress con \
                         enlaces simples.",
                        "Comprueba que el evento haya llegado. Si no, corrige la URL.",
                    ],
                }
                Cause::AcceptedSince => {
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
                Cause::Queued => {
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
                Cause::NoContent => {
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
                Cause::OtherSuccess => {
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
                Cause::ScriptOutput => {
                    en: [
                        "Your Google script answered {status}, but only {success} counts as delivered.",
                        "Google answers like this after a script has run, so each retry probably adds the same row again.",
                        "Keep the URL, and make doPost return HtmlService.createHtmlOutput(), which answers 200.",
                    ],
                    es: [
                        "Tu script de Google respondió {status}, pero solo {success} cuenta como entregado.",
                        "Google responde así tras ejecutar un script, así que es probable que cada reintento añada de \
                         nuevo la misma fila.",
                        "Conserva la URL y haz que doPost devuelva HtmlService.createHtmlOutput(), que responde 200.",
                    ],
                }
                Cause::BotFilter => {
                    en: [
                        "A bot filter answered {status} in place of your application, which probably did not get the event.",
                        "Your hosting provider or firewall probably shows a captcha, which only a browser can pass.",
                        "Ask whoever runs the site to exempt this URL from the bot filter.",
                    ],
                    es: [
                        "Un filtro de bots respondió {status} en lugar de tu aplicación, que probablemente no recibió el evento.",
                        "Es probable que tu proveedor de hosting o tu firewall muestre un captcha, que solo puede superar \
                         un navegador.",
                        "Pide a quien administra el sitio que excluya esta URL del filtro de bots.",
                    ],
                }
                Cause::PrivateScript => {
                    en: [
                        "Google answered {status} and asked for a sign-in, so your script did not run.",
                        "The script is probably not open to everyone, or the URL is that of a test deployment.",
                        "In Apps Script, deploy it as a web app with access for Anyone, and use the URL that ends in \
                         /exec.",
                    ],
                    es: [
                        "Google respondió {status} y pidió iniciar sesión, así que tu script no se ejecutó.",
                        "Es probable que el script no sea público o que la URL sea la de una implementación de prueba.",
                        "En Apps Script, impleméntalo como aplicación web con acceso para cualquier usuario y usa la URL \
                         que termina en /exec.",
                    ],
                }
                Cause::Redirect => {
                    en: [
                        "Your server answered {status}, a redirect. Redirects are not followed, and only {success} counts as delivered.",
                        "The URL probably differs from the final one by https, www or a slash at its end, or leads to a sign-in page.",
                        "Set the webhook's URL to the final one. The response's Location header shows it. If that is a \
                         sign-in or another page, keep the URL, and ask whoever runs the site to exempt it.",
                    ],
                    es: [
                        "Tu servidor respondió {status}, una redirección. Las redirecciones no se siguen y solo {success} \
                         cuenta como entregado.",
                        "Es probable que la URL difiera de la definitiva en https, www o una barra final, o que lleve a \
                         un inicio de sesión.",
                        "Cambia la URL del webhook por la definitiva. Aparece en el encabezado Location de la respuesta. \
                         Si es un inicio de sesión u otra página, conserva la URL y pide a quien administra el sitio que \
                         la excluya de la redirección.",
                    ],
                }
                Cause::AcceptedRedirect => {
                    en: [
                        "Your server answered {status}, a redirect, which this webhook counts as delivered.",
                        "It probably leads to a sign-in or another address, so that your application does not get the \
                         events.",
                        "Check that the event has arrived. If it has, the webhook works. If not, correct the URL, or ask \
                         whoever runs the site to exempt it from the sign-in.",
                    ],
                    es: [
                        "Tu servidor respondió {status}, una redirección, que este webhook cuenta como entregado.",
                        "Es probable que lleve a un inicio de sesión o a otra dirección y que tu aplicación no reciba los \
                         eventos.",
                        "Comprueba que el evento haya llegado. Si es así, el webhook funciona. Si no, corrige la URL o pide \
                         a quien administra el sitio que la excluya del inicio de sesión.",
                    ],
                }
                Cause::Gateway => {
                    en: [
                        "Your server answered {status}: the application is not available.",
                        "It is probably stopped, restarting or overloaded, and a proxy or tunnel answers in its place.",
                        "Check that the application runs, and that the proxy or tunnel reaches it.",
                    ],
                    es: [
                        "Tu servidor respondió {status}: la aplicación no está disponible.",
                        "Es probable que esté detenida, reiniciándose o sobrecargada, y que un proxy o un túnel responda en su lugar.",
                        "Comprueba que la aplicación esté en marcha y que el proxy o el túnel llegue a ella.",
                    ],
                }
                Cause::TrialUrl => {
                    en: [
                        "Your workflow answered {status}: this is a test URL.",
                        "In n8n, a URL with /webhook-test/ takes a single call while the editor listens.",
                        "Set the Webhook node to POST, publish the workflow, and paste its production URL into this \
                         webhook.",
                    ],
                    es: [
                        "Tu flujo respondió {status}: esta es una URL de prueba.",
                        "En n8n, una URL con /webhook-test/ admite una sola llamada mientras el editor está a la escucha.",
                        "Pon el nodo Webhook en POST, publica el flujo y pega en este webhook su URL de producción.",
                    ],
                }
                Cause::WorkflowInactive => {
                    en: [
                        "Your automation tool answered 404: no workflow listens at this URL.",
                        "The workflow is probably not published. In n8n, changes are only a draft until then.",
                        "Check that its Webhook node uses POST and has this production URL, and select Publish. In n8n 1, \
                         activate the workflow.",
                    ],
                    es: [
                        "Tu herramienta de automatización respondió 404: ningún flujo escucha en esta URL.",
                        "Es probable que el flujo no esté publicado. En n8n, los cambios son solo un borrador hasta entonces.",
                        "Comprueba que su nodo Webhook use POST y tenga esta URL de producción, y selecciona Publish. En \
                         n8n 1, activa el flujo.",
                    ],
                }
                Cause::WorkflowMethod => {
                    en: [
                        "Your workflow answered 404: it does not listen for POST requests.",
                        "In n8n, a new Webhook node listens for GET.",
                        "Set the node's HTTP Method to POST, publish the workflow, and use its production URL.",
                    ],
                    es: [
                        "Tu flujo respondió 404: no escucha solicitudes POST.",
                        "En n8n, un nodo Webhook nuevo escucha GET.",
                        "Cambia el HTTP Method del nodo a POST, publica el flujo y usa su URL de producción.",
                    ],
                }
                Cause::FlowOff => {
                    en: [
                        "Microsoft answered 400: the flow behind this URL is turned off.",
                        "Somebody may have turned it off. Microsoft also turns off flows that are not used for a long time.",
                        "Turn the flow on in Power Automate or in the Workflows app of Teams.",
                    ],
                    es: [
                        "Microsoft respondió 400: el flujo de esta URL está desactivado.",
                        "Puede que alguien lo haya desactivado. Microsoft también desactiva los flujos que llevan \
                         mucho tiempo sin uso.",
                        "Activa el flujo en Power Automate o en la aplicación Flujos de trabajo de Teams.",
                    ],
                }
                Cause::FlowSuspended => {
                    en: [
                        "Microsoft answered 400: the flow behind this URL is suspended.",
                        "A policy of your organisation or a missing licence probably blocks it.",
                        "Open the flow in Power Automate to see why, and turn it on again. You may need your Microsoft \
                         administrator.",
                    ],
                    es: [
                        "Microsoft respondió 400: el flujo de esta URL está suspendido.",
                        "Es probable que lo bloquee una directiva de tu organización o la falta de una licencia.",
                        "Abre el flujo en Power Automate para ver el motivo y vuelve a activarlo. Quizá necesites a tu \
                         administrador de Microsoft.",
                    ],
                }
                Cause::FlowDeleted => {
                    en: [
                        "Microsoft answered 400: the flow behind this URL was deleted.",
                        "A flow that replaces it has another URL.",
                        "Create a new flow, and paste its URL into this webhook.",
                    ],
                    es: [
                        "Microsoft respondió 400: el flujo de esta URL se eliminó.",
                        "El flujo que lo sustituya tendrá otra URL.",
                        "Crea un flujo nuevo y pega su URL en este webhook.",
                    ],
                }
                Cause::FlowPrivate => {
                    en: [
                        "Microsoft answered 401: only people in your organisation may trigger this flow.",
                        "That is how a new flow is set up.",
                        "In the flow's trigger, set Who can trigger the flow to Anyone, and save. The flow then has \
                         another URL. Paste that into this webhook.",
                    ],
                    es: [
                        "Microsoft respondió 401: solo las personas de tu organización pueden desencadenar este flujo.",
                        "Los flujos nuevos vienen configurados así.",
                        "En el desencadenador del flujo, elige Cualquiera en Quién puede desencadenar el flujo y guarda. \
                         El flujo tendrá otra URL. Pégala en este webhook.",
                    ],
                }
                Cause::ScenarioQueueFull => {
                    en: [
                        "Your automation tool answered 400: the queue of this webhook is full.",
                        "In Make, the scenario is probably turned off, or your organisation has run out of credits.",
                        "Turn the scenario on, or add credits. It then processes what it has queued.",
                    ],
                    es: [
                        "Tu herramienta de automatización respondió 400: la cola de este webhook está llena.",
                        "En Make, es probable que el escenario esté desactivado o que tu organización no tenga créditos.",
                        "Activa el escenario o añade créditos. Entonces procesará lo que tiene en la cola.",
                    ],
                }
                Cause::OtherFormat => {
                    en: [
                        "The chat service answered {status} to a format that it cannot show.",
                        "This URL belongs to a chat service, which expects messages in its own format.",
                        "Change the format of this webhook.",
                    ],
                    es: [
                        "El servicio de chat respondió {status} a un formato que no puede mostrar.",
                        "Esta URL es de un servicio de chat, que espera mensajes en su propio formato.",
                        "Cambia el formato de este webhook.",
                    ],
                }
                Cause::UnsupportedChat => {
                    en: [
                        "The chat service answered {status} and refused the message: it is not supported.",
                        "Google Chat, Lark, DingTalk and WeCom only take messages in their own formats, which we do not send.",
                        "Use the URL of a Slack, Microsoft Teams or Discord channel, or of an automation tool that posts \
                         to your chat.",
                    ],
                    es: [
                        "El servicio de chat respondió {status} y rechazó el mensaje: no es compatible.",
                        "Google Chat, Lark, DingTalk y WeCom solo admiten mensajes en sus propios formatos, que no enviamos.",
                        "Usa la URL de un canal de Slack, Microsoft Teams o Discord, o la de una herramienta de \
                         automatización que publique en tu chat.",
                    ],
                }
                Cause::ChannelRevoked => {
                    en: [
                        "The chat service answered {status}: this URL is no longer valid.",
                        "It was probably revoked or replaced, or its end is missing.",
                        "Make a new URL for the channel, and paste it into this webhook.",
                    ],
                    es: [
                        "El servicio de chat respondió {status}: esta URL ya no es válida.",
                        "Es probable que se haya revocado o sustituido, o que le falte el final.",
                        "Crea una URL nueva para el canal y pégala en este webhook.",
                    ],
                }
                Cause::ChannelGone => {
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
                Cause::ChannelDenied => {
                    en: [
                        "The chat service answered {status}: this URL may not post to the channel.",
                        "An administrator has probably restricted who may post, or a part of the URL is missing.",
                        "Ask the channel's administrator for a new URL that may post, and paste it into this webhook.",
                    ],
                    es: [
                        "El servicio de chat respondió {status}: esta URL no puede publicar en el canal.",
                        "Es probable que un administrador haya limitado quién puede publicar o que falte una parte de la \
                         URL.",
                        "Pide al administrador del canal una URL nueva con permiso para publicar y pégala en este \
                         webhook.",
                    ],
                }
                Cause::ChannelIsForum => {
                    en: [
                        "The chat service answered 400: the channel is a forum.",
                        "In a forum, each message needs a post to appear in.",
                        "Add ?thread_id= and the ID of a post to the end of the URL, or use the URL of a text channel.",
                    ],
                    es: [
                        "El servicio de chat respondió 400: el canal es un foro.",
                        "En un foro, cada mensaje necesita una publicación en la que aparecer.",
                        "Añade ?thread_id= y el ID de una publicación al final de la URL, o usa la URL de un canal de \
                         texto.",
                    ],
                }
                Cause::ChannelBusy => {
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
                Cause::ChannelRefused => {
                    en: [
                        "The chat service answered {status}: it refused the message.",
                        "The URL is probably incomplete, or its workflow expects other content.",
                        "Read its response. If that does not help, make a new URL for the channel.",
                    ],
                    es: [
                        "El servicio de chat respondió {status}: rechazó el mensaje.",
                        "Es probable que la URL esté incompleta o que su flujo espere otro contenido.",
                        "Lee su respuesta. Si no te ayuda, crea una URL nueva para el canal.",
                    ],
                }
                Cause::ChannelDown => {
                    en: [
                        "The chat service answered {status}: it has a problem of its own.",
                        "It probably has an outage.",
                        "Look at its status page, and test again when it works.",
                    ],
                    es: [
                        "El servicio de chat respondió {status}: tiene un problema propio.",
                        "Es probable que sufra una interrupción.",
                        "Consulta su página de estado y vuelve a probar cuando funcione.",
                    ],
                }
                Cause::BatchContent => {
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
                Cause::BatchForbidden => {
                    en: [
                        "Your server answered 403 to a batch.",
                        "A firewall in front of it probably refuses large requests, or something in one of the events.",
                        "If this happens often, look at the firewall's log, or lower the maximum bytes per request in the \
                         webhook's settings.",
                    ],
                    es: [
                        "Tu servidor respondió 403 a un lote.",
                        "Es probable que un cortafuegos rechace las solicitudes grandes o algo que contiene uno de los eventos.",
                        "Si ocurre a menudo, revisa el registro del cortafuegos o reduce el máximo de bytes por solicitud del webhook.",
                    ],
                }
                Cause::BatchTooLarge => {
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
                Cause::BatchTimeout => {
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
                Cause::PreviousSecret => {
                    en: [
                        "Your server answered {status} during a rotation of the signing secret.",
                        "It probably checks X-Webhook-Signature with the new secret. The previous secret makes that \
                         signature until the rotation is finished.",
                        "If your server has the new secret, finish the rotation. If not, read its response.",
                    ],
                    es: [
                        "Tu servidor respondió {status} durante una rotación del secreto de firma.",
                        "Es probable que compruebe X-Webhook-Signature con el secreto nuevo. Esa firma se hace con el \
                         secreto anterior hasta que finaliza la rotación.",
                        "Si tu servidor tiene el secreto nuevo, finaliza la rotación. Si no, lee su respuesta.",
                    ],
                }
                Cause::BadRequest => {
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
                Cause::Unauthorized => {
                    en: [
                        "Your server answered 401: it did not accept the credentials or the signature.",
                        "A password, key or signing secret has probably changed on one side only.",
                        "Compare the webhook's credentials, headers and signing secret with those that your server expects. \
                         Check the signature against the raw bytes of the body, or events with accents fail.",
                    ],
                    es: [
                        "Tu servidor respondió 401: no aceptó las credenciales o la firma.",
                        "Es probable que una contraseña, una clave o el secreto de firma haya cambiado solo en un lado.",
                        "Compara las credenciales, los encabezados y el secreto de firma del webhook con los que espera tu \
                         servidor. Comprueba la firma con los bytes originales del cuerpo, o fallarán los eventos con tildes.",
                    ],
                }
                Cause::Forbidden => {
                    en: [
                        "Your server answered 403: it denied access.",
                        "A firewall, a bot filter or a CSRF check probably blocks the request, or the signature was refused.",
                        "Allow POST requests to this URL without those checks, and compare the signing secret.",
                    ],
                    es: [
                        "Tu servidor respondió 403: denegó el acceso.",
                        "Es probable que un firewall, un filtro de bots o una comprobación CSRF bloquee la solicitud, o \
                         que se rechazara la firma.",
                        "Permite las solicitudes POST a esta URL sin esos controles y revisa el secreto de firma.",
                    ],
                }
                Cause::NotFound => {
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
                Cause::Method => {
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
                Cause::Gone => {
                    en: [
                        "Your server answered 410: this URL is gone for good.",
                        "The automation behind it was probably deleted or turned off.",
                        "Turn it on again and test, or give the webhook a new URL. Delete the webhook if you do not need it.",
                    ],
                    es: [
                        "Tu servidor respondió 410: esta URL ha dejado de existir.",
                        "Es probable que la automatización se haya eliminado o desactivado.",
                        "Vuelve a activarla y haz una prueba, o pon una URL nueva en el webhook. Elimínalo si no lo \
                         necesitas.",
                    ],
                }
                Cause::TooLarge => {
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
                Cause::TooMany => {
                    en: [
                        "Your server answered 429: it gets more requests than it allows.",
                        "Events probably arrive faster than its rate limit permits, or its allowance is used up.",
                        "Set the webhook's maximum rate a little below the limit of the receiving application, or raise \
                         that limit.",
                    ],
                    es: [
                        "Tu servidor respondió 429: recibe más solicitudes de las que admite.",
                        "Es probable que los eventos lleguen más rápido de lo que permite, o que su cupo se haya agotado.",
                        "Fija el ritmo máximo del webhook un poco por debajo del límite de la aplicación que los recibe o \
                         aumenta ese límite.",
                    ],
                }
                Cause::SharedQuota => {
                    en: [
                        "Another webhook had most of the failures that disabled this one.",
                        "The webhooks of a workspace share one error quota.",
                        "Test this webhook, and enable it.",
                    ],
                    es: [
                        "Otro webhook tuvo la mayoría de los fallos que deshabilitaron este.",
                        "Los webhooks de un espacio de trabajo comparten la cuota de errores.",
                        "Prueba este webhook y habilítalo.",
                    ],
                }
                Cause::ChatLimit => {
                    en: [
                        "The channel gets more events than we can post.",
                        "Chat services limit how fast messages are posted.",
                        "Select fewer event types, or add a condition.",
                    ],
                    es: [
                        "El canal recibe más eventos de los que podemos publicar.",
                        "Los servicios de chat limitan el ritmo de los mensajes.",
                        "Selecciona menos tipos de evento o añade una condición.",
                    ],
                }
                Cause::OwnRate => {
                    en: [
                        "Events wait for the webhook's maximum rate.",
                        "More have arrived than that rate lets through.",
                        "Raise the rate if the receiver can take more, or select fewer events.",
                    ],
                    es: [
                        "Los eventos esperan por el ritmo máximo del webhook.",
                        "Han llegado más de los que ese ritmo deja pasar.",
                        "Sube el ritmo si el destino admite más o selecciona menos eventos.",
                    ],
                }
                Cause::SlowReceiver => {
                    en: [
                        "Events wait for your server to answer earlier ones.",
                        "More have arrived than it handles one after another.",
                        "Allow simultaneous deliveries, turn on batches, or select fewer events.",
                    ],
                    es: [
                        "Los eventos esperan a que tu servidor responda a los anteriores.",
                        "Han llegado más de los que atiende uno tras otro.",
                        "Permite envíos simultáneos, activa los lotes o selecciona menos eventos.",
                    ],
                }
                Cause::ServerError => {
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
                Cause::OtherStatus => {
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
                Cause::Timeout => {
                    en: [
                        "Your server did not answer within {timeout}.",
                        "It probably does its work before it answers, or a firewall drops the request. It may still have got the event.",
                        "Make it answer {success} at once, and do the work afterwards.",
                    ],
                    es: [
                        "Tu servidor no respondió en {timeout}.",
                        "Es probable que haga su trabajo antes de responder, o que un firewall descarte la solicitud. Aun \
                         así, puede haber recibido el evento.",
                        "Haz que responda {success} de inmediato y que trabaje después.",
                    ],
                }
                Cause::Dns => {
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
                Cause::DeniedByProxy => {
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
                Cause::Connect => {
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
                Cause::CertificateExpired => {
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
                Cause::CertificateName => {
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
                Cause::CertificateIssuer => {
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
                Cause::Tls => {
                    en: [
                        "No secure connection to your server could be made.",
                        "Its certificate is probably not valid, it asks for a client certificate, or it has no current \
                         TLS on this port.",
                        "Check its certificate and its TLS settings. The error of the attempt names the problem.",
                    ],
                    es: [
                        "No se pudo establecer una conexión segura con tu servidor.",
                        "Es probable que su certificado no sea válido, que pida un certificado de cliente o que no tenga \
                         un TLS actual en este puerto.",
                        "Revisa su certificado y su configuración de TLS. El error del intento indica el problema.",
                    ],
                }
                Cause::Protocol => {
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
                Cause::Blocked => {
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
                Cause::AccessToken => {
                    en: [
                        "The request was not sent, because your token server gave no access token.",
                        "The client id, secret or scope has probably changed, or the token server is down.",
                        "Check the OAuth 2.0 credentials in the webhook's settings.",
                    ],
                    es: [
                        "La solicitud no se envió porque tu servidor de tokens no emitió un token de acceso.",
                        "Es probable que haya cambiado el ID de cliente, el secreto o el ámbito, o que el servidor de \
                         tokens esté caído.",
                        "Revisa las credenciales de OAuth 2.0 en la configuración del webhook.",
                    ],
                }
            }
        }
    }
}
