//! Checks the form of e-mail addresses.

/// The maximum length of an e-mail address in bytes (RFC 5321).
pub const MAIL_ADDRESS_BYTES_MAX: usize = 254;

/// Whether a text has the form of one e-mail address. Whether the address exists shows only when an e-mail is sent.
pub fn is_mail_address(text: &str) -> bool {
    let Some((local, domain)) = text.rsplit_once('@') else { return false };
    let is_allowed = |c: char| !c.is_control() && !c.is_whitespace() && !r#"<>()[],;:\"@"#.contains(c);
    let is_domain = domain.split('.').all(|label| {
        let has_outer_hyphen = label.starts_with('-') || label.ends_with('-');
        !label.is_empty() && !has_outer_hyphen && label.chars().all(|c| c.is_alphanumeric() || c == '-')
    });
    let has_misplaced_dot = local.starts_with('.') || local.ends_with('.') || local.contains("..");
    let has_valid_length = text.len() <= MAIL_ADDRESS_BYTES_MAX && (1..=64).contains(&local.len());
    has_valid_length && is_domain && !has_misplaced_dot && local.chars().all(is_allowed)
}

/// The same text for all spellings of an address that usually reach one mailbox: in any letter case, with any `+tag`, with or
/// without dots before the `@`, and with the domain in Unicode or ASCII. It is for limits, and is no address.
pub fn mailbox(address: &str) -> String {
    let (local, domain) = address.rsplit_once('@').unwrap_or((address, ""));
    let name = local.split('+').next().unwrap_or(local).replace('.', "");
    let domain = url::Host::parse(domain).map_or_else(|_| domain.to_owned(), |host| host.to_string());
    format!("{name}@{domain}").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_an_address_have_one_mailbox() {
        for spelling in
            ["Ana.Ruiz@München.example", "anaruiz+1@xn--mnchen-3ya.example", "a.n.a.ruiz+a+b@MÜNCHEN.example"]
        {
            assert_eq!(mailbox(spelling), mailbox("anaruiz@münchen.example"), "{spelling}");
        }
        assert_ne!(mailbox("ana@a.example"), mailbox("ana@b.example"));
    }

    #[test]
    fn addresses_of_the_wrong_form_are_refused() {
        for valid in ["a@b.example", "first.last+tag@sub.example.com", "ops@localhost", "josé@correo.example"] {
            assert!(is_mail_address(valid), "{valid}");
        }
        let invalid = [
            "",
            "@",
            "a@",
            "@b.c",
            "a b@c.d",
            "a@b@c.d",
            "a@b..c",
            "a@-b.c",
            ".a@b.c",
            "a@b.c\r\nBcc: x@y.z",
            "<a@b.c>",
        ];
        for invalid in invalid {
            assert!(!is_mail_address(invalid), "{invalid:?}");
        }
        assert!(!is_mail_address(&format!("{}@b.c", "a".repeat(65))));
    }
}
