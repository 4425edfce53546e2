//! Recadero's own remarks on an attempt, in Spanish.
//!
//! The log has them in English, because it is written before anyone reads it. Causes that come from another program, such
//! as an error of the operating system, are only translated if they are frequent.

/// Remarks, and beginnings of remarks.
const REMARKS: [(&str, &str); 19] = [
    ("timed out", "sin respuesta a tiempo"),
    ("the host name has no public address", "el nombre de host no tiene una dirección pública"),
    ("could not connect: ", "no se pudo conectar: "),
    ("the server does not speak TLS on this port", "el servidor no usa TLS en este puerto"),
    (
        "invalid server certificate: the issuer is unknown, or an intermediate certificate is missing",
        "certificado del servidor no válido: el emisor es desconocido o falta un certificado intermedio",
    ),
    ("invalid server certificate: ", "certificado del servidor no válido: "),
    ("the server refused the TLS connection: ", "el servidor rechazó la conexión TLS: "),
    ("TLS error: ", "error de TLS: "),
    ("the connection ended during the TLS handshake: ", "la conexión terminó durante la negociación de TLS: "),
    ("the response headers are too large", "los encabezados de la respuesta son demasiado grandes"),
    ("the response is not HTTP", "la respuesta no es HTTP"),
    ("the connection was closed before the status line", "la conexión se cerró antes de la línea de estado"),
    ("the connection failed before the status line: ", "la conexión falló antes de la línea de estado: "),
    ("the server stopped answering HTTP/2 pings", "el servidor dejó de responder a los pings de HTTP/2"),
    (
        "the reused connection failed before a response began",
        "la conexión reutilizada falló antes de que empezara una respuesta",
    ),
    (
        "the request was sent again with a new access token",
        "la solicitud se envió de nuevo con un token de acceso nuevo",
    ),
    ("the request was sent again on a new connection", "la solicitud se envió de nuevo por una conexión nueva"),
    ("connected to ", "conectado a "),
    ("tried ", "se probó "),
];

const CAUSES: [(&str, &str); 6] = [
    ("connection refused", "conexión rechazada"),
    ("connection reset by peer", "el servidor cortó la conexión"),
    ("no route to host", "no hay ruta hasta el host"),
    ("also tried ", "también se probó "),
    ("internal address ", "dirección interna "),
    ("(no answer)", "(sin respuesta)"),
];

pub fn remarks(text: &str) -> String {
    text.split("; ").map(remark).collect::<Vec<_>>().join("; ")
}

fn remark(text: &str) -> String {
    if let Some(cause) = text.strip_prefix("token server: ") {
        return format!("servidor de tokens: {}", remark(cause));
    }
    if let Some((time, phase)) = text.strip_prefix("timed out after ").and_then(|rest| rest.split_once(" while ")) {
        return match phase {
            "waiting for the status line" => format!("sin línea de estado en {time}"),
            _ => format!("sin conexión en {time} (DNS, TCP y TLS)"),
        };
    }
    let known = REMARKS.iter().find_map(|(english, spanish)| Some((spanish, text.strip_prefix(english)?)));
    let text = known.map_or_else(|| text.to_owned(), |(spanish, rest)| format!("{spanish}{rest}"));
    CAUSES.iter().fold(text, |text, (english, spanish)| text.replace(english, spanish))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_are_translated_and_unknown_causes_stay() {
        for (english, spanish) in [
            ("", ""),
            ("could not connect: connection refused", "no se pudo conectar: conexión rechazada"),
            ("timed out after 5s while waiting for the status line", "sin línea de estado en 5s"),
            ("timed out after 5s while connecting (DNS, TCP and TLS)", "sin conexión en 5s (DNS, TCP y TLS)"),
            ("token server: timed out", "servidor de tokens: sin respuesta a tiempo"),
            ("TLS error: no suites", "error de TLS: no suites"),
            (
                "the response is not HTTP; connected to 192.0.2.1; also tried 192.0.2.2 (no answer)",
                "la respuesta no es HTTP; conectado a 192.0.2.1; también se probó 192.0.2.2 (sin respuesta)",
            ),
        ] {
            assert_eq!(remarks(english), spanish);
        }
    }
}
