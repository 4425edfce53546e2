//! Why a signature is not valid. The English sentences are those of the API, which [`Mistake`] displays.

use recadero_core::credentials::custom_signature::Encoding;
use recadero_core::webhook::sign::{KeyPart, Mistake};

use crate::sentence_case;

texts! {
    Mistakes {
        mistake(mistake: &Mistake) { en: sentence_case(&mistake.to_string().replace('`', "")), es: in_spanish(mistake) }
    }
}

fn in_spanish(mistake: &Mistake) -> String {
    match mistake {
        Mistake::MissingHeader(name) => {
            format!("La solicitud no tiene el encabezado {name}.")
        }
        Mistake::InvalidTimestamp => "La hora de la solicitud no es un número de segundos Unix.".into(),
        Mistake::OutsideTolerance { age_seconds } => {
            let relation = if *age_seconds < 0 { "después" } else { "antes" };
            format!(
                "La firma es correcta, pero la solicitud se envió {} s {relation} de recibirse. Puede ser una repetición, o \
                 el reloj del receptor está mal.",
                age_seconds.unsigned_abs()
            )
        }
        Mistake::PreviousSecret => {
            "La firma se hizo con un secreto anterior que ya no es válido. Usa el actual.".into()
        }
        Mistake::OtherEndpoint(endpoint) => {
            format!("La firma se hizo con el secreto del webhook {endpoint}. Cada webhook tiene el suyo.")
        }
        Mistake::WrongKey { used, expected } => format!("La clave era {}; debe ser {}.", key(*used), key(*expected)),
        Mistake::OnlyBodySigned => {
            "Solo se firmó el cuerpo. Firma el ID, la hora y el cuerpo, unidos con puntos.".into()
        }
        Mistake::Hexadecimal => "La firma está en hexadecimal. Debe estar en base64.".into(),
        Mistake::WrongFormat => {
            "La firma no está bien escrita: webhook-signature lleva v1, delante de cada firma, y todas \
                                 las firmas están en base64 con relleno."
                .into()
        }
        Mistake::NotInFormat { format, encoding } => {
            let encoding = match encoding {
                Encoding::Hex => "hexadecimal en minúsculas",
                Encoding::Base64 => "base64 con relleno",
            };
            format!("La firma no está bien escrita: el encabezado es {format}, con la firma en {encoding}.")
        }
        Mistake::OuterWhitespace => {
            "Se añadió o se quitó espacio en blanco al principio o al final del cuerpo, como un salto \
                                     de línea final. Verifica el cuerpo original."
                .into()
        }
        Mistake::Reserialized { by: Some(by) } => {
            format!("El cuerpo se analizó y se volvió a escribir, como hace {by}. Verifica el cuerpo original.")
        }
        Mistake::Reserialized { by: None } => {
            "El cuerpo se analizó y se volvió a escribir. Verifica el cuerpo original.".into()
        }
        Mistake::BodyChanged { at } => {
            format!("El cuerpo difiere del enviado a partir del byte {at}. Verifica el cuerpo original.")
        }
        Mistake::Unknown => {
            "Ningún secreto conocido hizo esta firma. Puede que el cuerpo se haya modificado, o que la \
                             solicitud no sea de Recadero."
                .into()
        }
    }
}

fn key(part: KeyPart) -> &'static str {
    match part {
        KeyPart::Whole => "el secreto completo como texto, con whsec_",
        KeyPart::Encoded => "el texto después de whsec_, sin decodificar",
        KeyPart::Decoded => "la parte del secreto después de whsec_, decodificada de base64",
        KeyPart::WholeDecoded => "el secreto completo, decodificado de base64 junto con whsec_",
    }
}
