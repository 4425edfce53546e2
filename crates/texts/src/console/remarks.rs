//! Recadero's own remarks on an attempt, in Spanish. The log has the English text.
//!
//! The words of libraries, the operating system and servers are not translated.

use std::time::Duration;

use recadero_core::attempts::remark::{Address, DialFailure, Dials, Remark};

/// The remarks in Spanish, or `detail` if only that text is known.
pub fn spanish(remarks: &[Remark], detail: &str) -> String {
    match remarks {
        [] => detail.to_owned(),
        _ => remarks.iter().map(remark).collect::<Vec<_>>().join("; "),
    }
}

fn remark(of: &Remark) -> String {
    match of {
        Remark::TimedOut => "sin respuesta a tiempo".into(),
        Remark::ConnectTimeout { ms } => format!("sin conexión en {:?} (DNS, TCP y TLS)", Duration::from_millis(*ms)),
        Remark::StatusTimeout { ms } => format!("sin línea de estado en {:?}", Duration::from_millis(*ms)),
        Remark::PingTimeout => "el servidor dejó de responder a los pings de HTTP/2".into(),
        Remark::NoPublicAddress => "el nombre de host no tiene una dirección pública".into(),
        Remark::Connect(words) => format!("no se pudo conectar: {words}"),
        Remark::TunnelRefused { status } => format!("el proxy de la plataforma no abrió el túnel: respondió {status}"),
        Remark::NotTls => "el servidor no usa TLS en este puerto".into(),
        Remark::UnknownIssuer => {
            "certificado del servidor no válido: el emisor es desconocido o falta un certificado intermedio".into()
        }
        Remark::Certificate(_, words) => format!("certificado del servidor no válido: {words}"),
        Remark::TlsAlert(words) => format!("el servidor rechazó la conexión TLS: {words}"),
        Remark::Tls(words) => format!("error de TLS: {words}"),
        Remark::HandshakeEnded(words) => format!("la conexión terminó durante la negociación de TLS: {words}"),
        Remark::HeadersTooLarge => "los encabezados de la respuesta son demasiado grandes".into(),
        Remark::NotHttp => "la respuesta no es HTTP".into(),
        Remark::Closed => "la conexión se cerró antes de la línea de estado".into(),
        Remark::Broken(words) => format!("la conexión falló antes de la línea de estado: {words}"),
        Remark::TokenServer(cause) => format!("servidor de tokens: {}", remark(cause)),
        Remark::TokenRenewed => "la solicitud se envió de nuevo con un token de acceso nuevo".into(),
        Remark::Reconnected => {
            "la conexión reutilizada falló antes de que empezara una respuesta; la solicitud se envió de \
                                nuevo por una conexión nueva"
                .into()
        }
        Remark::Dials(addresses) => dials(addresses),
        Remark::Lookup(words) | Remark::Other(words) => words.clone(),
    }
}

fn dials(Dials { connected, failed, more }: &Dials) -> String {
    let name = |address: &Address| match address {
        Address::Public(address) => address.to_string(),
        Address::Internal(number) => format!("dirección interna {number}"),
    };
    let failed = failed.iter().map(|(address, failure)| {
        let cause = match failure {
            DialFailure::NoAnswer => "sin respuesta",
            DialFailure::Refused => "conexión rechazada",
            DialFailure::Other(words) => words,
        };
        format!("{} ({cause})", name(address))
    });
    let connected = connected.map(|address| format!("conectado a {}; también ", name(&address))).unwrap_or_default();
    let more = if *more > 0 { format!(" y {more} más") } else { String::new() };
    format!("{connected}se probó {}{more}", failed.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_are_translated_and_unknown_causes_stay() {
        let public = |last| Address::Public([192, 0, 2, last].into());
        let dials = Dials { connected: Some(public(1)), failed: vec![(public(2), DialFailure::NoAnswer)], more: 0 };
        for (remarks, expected) in [
            (vec![], "only a text"),
            (vec![Remark::StatusTimeout { ms: 5_000 }], "sin línea de estado en 5s"),
            (vec![Remark::ConnectTimeout { ms: 5_000 }], "sin conexión en 5s (DNS, TCP y TLS)"),
            (vec![Remark::TokenServer(Box::new(Remark::TimedOut))], "servidor de tokens: sin respuesta a tiempo"),
            (vec![Remark::Tls("timed out".to_owned())], "error de TLS: timed out"),
            (
                vec![Remark::NotHttp, Remark::Dials(dials)],
                "la respuesta no es HTTP; conectado a 192.0.2.1; también se probó 192.0.2.2 (sin respuesta)",
            ),
        ] {
            assert_eq!(spanish(&remarks, "only a text"), expected);
        }
    }
}
