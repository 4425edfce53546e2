//! The texts about what a receiver requires of requests.

texts! {
    /// The credentials for the receiver.
    Auth {
        title { en: "Authentication", es: "Autenticación" }
        hint {
            en: "Only if your server requires credentials. You won't see passwords and client secrets again. To keep \
                 the current one, leave its field empty.",
            es: "Solo si tu servidor pide credenciales. Las contraseñas y los secretos de cliente no volverán a \
                 mostrarse. Para conservar el valor actual, deja el campo vacío.",
        }
        kind { en: "Type", es: "Tipo" }
        basic { en: "User name and password", es: "Nombre de usuario y contraseña" }
        oauth2 { en: "Access token (OAuth 2)", es: "Token de acceso (OAuth 2)" }
        username { en: "User name", es: "Nombre de usuario" }
        password { en: "Password", es: "Contraseña" }
        token_url { en: "Token URL", es: "URL del servidor de tokens" }
        client_id { en: "Client ID", es: "ID de cliente" }
        client_secret { en: "Client secret", es: "Secreto de cliente" }
        scope { en: "Scope (optional)", es: "Ámbito (opcional)" }
        params { en: "More parameters, one per line (optional)", es: "Más parámetros, uno por línea (opcional)" }
        client_auth { en: "Send the credentials", es: "Enviar las credenciales" }
        in_header { en: "In a header", es: "En un encabezado" }
        in_body { en: "In the body", es: "En el cuerpo" }
    }

    /// The client certificate for the receiver.
    Certificate {
        title { en: "Client certificate", es: "Certificado de cliente" }
        hint {
            en: "Only if your server requires one (mutual TLS). You won't see the private key again. To keep the \
                 current certificate, leave both fields empty.",
            es: "Solo si tu servidor lo pide (TLS mutuo). La clave privada no volverá a mostrarse. Para conservar el \
                 certificado actual, deja ambos campos vacíos.",
        }
        certificate {
            en: "Certificate, with intermediate certificates (PEM)",
            es: "Certificado, con los certificados intermedios (PEM)",
        }
        private_key { en: "Private key (PEM)", es: "Clave privada (PEM)" }
        fingerprint { en: "SHA-256 fingerprint", es: "Huella SHA-256" }
        /// Followed by a time.
        expires { en: "Client certificate expires", es: "El certificado de cliente caduca" }
        expired { en: "Client certificate expired", es: "El certificado de cliente caducó" }
        replace { en: "Replace it", es: "Reemplazarlo" }
    }

    /// The page with the signing secret, and Ed25519 signatures.
    Signing {
        title { en: "Signing", es: "Firma" }
        ed25519 { en: "Also sign with a private key (Ed25519)", es: "Firmar también con una clave privada (Ed25519)" }
        ed25519_hint {
            en: "Your server then only needs the public key, which the webhook shows in its settings.",
            es: "Tu servidor solo necesita entonces la clave pública, que el webhook muestra en Ajustes.",
        }
        public_key { en: "Public key (Ed25519)", es: "Clave pública (Ed25519)" }
    }
}
