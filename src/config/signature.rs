//! The value of `RECADERO_SIGNATURE`: the name of a preset, or a description in YAML or JSON.

use std::sync::Arc;

use recadero_core::credentials::custom_signature::{CustomSignature, PRESETS};
use recadero_core::parsing::input::typed::choice;

use super::parse::invalid;
use crate::input::{flags, yaml};

/// Parses and validates the value.
pub fn parse(text: &str) -> Result<Arc<CustomSignature>, String> {
    let text = flags::trimmed(text)?;
    if !text.contains(':') {
        let preset = choice(text, PRESETS, |name| name).and_then(CustomSignature::preset);
        let expected = || format!("one of {}, or a description such as {{header: X-Signature}}", PRESETS.join(", "));
        return preset.map(Arc::new).ok_or_else(|| invalid(text, expected()));
    }
    let description = yaml::Document::parse(text).and_then(|document| document.read());
    CustomSignature::new(description.map_err(|mistake| mistake.to_string())?).map(Arc::new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_preset_is_its_description_in_yaml_or_json() {
        let yaml = "header: Stripe-Signature\nsigned: '{time}.{body}'\nformat: t={time},v1={signature}\nseparator: ','";
        let json = r#"{"header":"Stripe-Signature","signed":"{time}.{body}","hash":"sha256","encoding":"hex","key":"text",
            "format":"t={time},v1={signature}","separator":","}"#;
        let stripe = CustomSignature::preset("stripe").map(Arc::new).expect("a preset");
        for text in [yaml, json, "Stripe"] {
            assert_eq!(parse(text).as_ref(), Ok(&stripe), "{text}");
        }
    }

    #[test]
    fn an_error_names_the_field_and_the_choices() {
        for (text, expected) in [
            ("slack", &["github, stripe, shopify, svix"][..]),
            ("{header: X-Signature, hash: md5}", &["hash", "sha512"]),
            ("{header: X-Signature, encodng: hex}", &["encodng"]),
            ("{hash: sha1}", &["header"]),
        ] {
            let problem = parse(text).expect_err(text);
            assert!(expected.iter().all(|part| problem.contains(part)), "{problem}");
        }
    }

    #[test]
    fn the_description_in_the_contract_is_valid() {
        let contract = include_str!("../../docs/reference/custom-signature.md");
        let example = contract.split("RECADERO_SIGNATURE='").nth(1).and_then(|rest| rest.split('\'').next());
        assert_eq!(parse(example.expect("an example")).expect("valid").header().spelling, "X-Shop-Signature");
    }
}
