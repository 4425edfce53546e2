//! The language that a browser prefers.

use recadero_texts::Locale;

/// Selects a language by the header `Accept-Language` (RFC 9110): English unless the browser prefers Spanish.
pub fn preferred_locale(accept_language: &str) -> Locale {
    let mut best = (0.0, Locale::En);
    for range in accept_language.split(',') {
        let mut parts = range.split(';').map(str::trim);
        let tag = parts.next().unwrap_or_default();
        let quality = parts.find_map(|part| part.strip_prefix("q=")).map_or(Some(1.0), |text| text.parse::<f32>().ok());
        let locale = match tag.split('-').next().unwrap_or_default().to_ascii_lowercase().as_str() {
            "es" => Locale::Es,
            "en" | "*" => Locale::En,
            _ => continue,
        };
        // Of two equal preferences, the first one wins.
        if quality.is_some_and(|quality| quality > best.0) {
            best = (quality.unwrap_or_default(), locale);
        }
    }
    best.1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_language_of_the_highest_quality_wins() {
        for (accepted, locale) in [
            ("", Locale::En),
            ("es", Locale::Es),
            ("es-MX,es;q=0.9,en;q=0.8", Locale::Es),
            ("en-GB,en;q=0.9,es;q=0.8", Locale::En),
            ("de-DE,de;q=0.9,es;q=0.5,en;q=0.4", Locale::Es),
            ("en;q=0.2, ES ; q=0.7", Locale::Es),
            ("fr", Locale::En),
            ("es;q=0", Locale::En),
            ("es;q=x", Locale::En),
        ] {
            assert_eq!(preferred_locale(accepted), locale, "{accepted}");
        }
    }
}
