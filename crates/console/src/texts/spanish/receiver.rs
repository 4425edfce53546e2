//! The Spanish texts about what a receiver requires of requests.

use crate::texts::receiver::{Auth, Certificate, Signing};

pub const AUTH: Auth = Auth {
    title: "Autenticación",
    hint: "Solo si tu servidor pide credenciales. Las contraseñas y los secretos de cliente no volverán a mostrarse. Para \
           conservar el valor actual, deja el campo vacío.",
    kind: "Tipo",
    basic: "Nombre de usuario y contraseña",
    oauth2: "Token de acceso (OAuth 2)",
    username: "Nombre de usuario",
    password: "Contraseña",
    token_url: "URL del servidor de tokens",
    client_id: "ID de cliente",
    client_secret: "Secreto de cliente",
    scope: "Ámbito (opcional)",
    params: "Más parámetros, uno por línea (opcional)",
    client_auth: "Enviar las credenciales",
    in_header: "En un encabezado",
    in_body: "En el cuerpo",
};

pub const CERTIFICATE: Certificate = Certificate {
    title: "Certificado de cliente",
    hint: "Solo si tu servidor lo pide (TLS mutuo). La clave privada no volverá a mostrarse. Para conservar el certificado \
           actual, deja ambos campos vacíos.",
    certificate: "Certificado, con los certificados intermedios (PEM)",
    private_key: "Clave privada (PEM)",
    fingerprint: "Huella SHA-256",
    expires: "El certificado de cliente caduca",
    expired: "El certificado de cliente caducó",
    replace: "Reemplazarlo",
};

pub const SIGNING: Signing = Signing {
    title: "Firma",
    ed25519: "Firmar también con una clave privada (Ed25519)",
    ed25519_hint: "Tu servidor solo necesita entonces la clave pública, que el webhook muestra en Ajustes.",
    public_key: "Clave pública (Ed25519)",
};
