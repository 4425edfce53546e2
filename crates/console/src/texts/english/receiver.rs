//! The English texts about what a receiver requires of requests.

use crate::texts::receiver::{Auth, Certificate, Signing};

pub const AUTH: Auth = Auth {
    title: "Authentication",
    hint: "Only if your server requires credentials. You won't see passwords and client secrets again. To keep the current \
           one, leave its field empty.",
    kind: "Type",
    basic: "User name and password",
    oauth2: "Access token (OAuth 2)",
    username: "User name",
    password: "Password",
    token_url: "Token URL",
    client_id: "Client ID",
    client_secret: "Client secret",
    scope: "Scope (optional)",
    params: "More parameters, one per line (optional)",
    client_auth: "Send the credentials",
    in_header: "In a header",
    in_body: "In the body",
};

pub const CERTIFICATE: Certificate = Certificate {
    title: "Client certificate",
    hint: "Only if your server requires one (mutual TLS). You won't see the private key again. To keep the current \
           certificate, leave both fields empty.",
    certificate: "Certificate, with intermediate certificates (PEM)",
    private_key: "Private key (PEM)",
    fingerprint: "SHA-256 fingerprint",
    expires: "Client certificate expires",
    expired: "Client certificate expired",
    replace: "Replace it",
};

pub const SIGNING: Signing = Signing {
    title: "Signing",
    ed25519: "Also sign with a private key (Ed25519)",
    ed25519_hint: "Your server then only needs the public key, which the webhook shows in its settings.",
    public_key: "Public key (Ed25519)",
};
