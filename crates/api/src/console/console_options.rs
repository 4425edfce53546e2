//! How the console looks, and which sites may embed it.

use std::str::FromStr;

use recadero_core::settings::policy::MenuPath;
pub use recadero_texts::{Spanish, Vocabulary};
use url::Url;

/// The lowest contrast of text with its background (WCAG 2.2, level AA).
const CONTRAST_MIN: f64 = 4.5;

/// The backgrounds of `console.css` with the lowest contrast, in the light and in the dark theme.
const BACKGROUNDS: [[u8; 3]; 2] = [[0xf0, 0xf0, 0xf6], [0x28, 0x28, 0x34]];

/// What an operator can change about the console.
#[derive(Clone, Debug)]
pub struct ConsoleOptions {
    /// Origins of the sites that may show it in a frame.
    pub embed_origins: Vec<String>,
    /// The name in its header and titles.
    pub name: String,
    /// The logo in its header, instead of Recadero's.
    pub logo_url: Option<Url>,
    /// The colour of links and buttons.
    pub accent: Option<AccentColor>,
    /// Light or dark.
    pub theme: Theme,
    /// The region whose Spanish it uses.
    pub spanish: Spanish,
    /// The page of the platform that it links back to.
    pub back_url: Option<Url>,
    /// The page of the platform that signs its users in to the console.
    pub sign_in_url: Option<Url>,
    /// Its words for what differs between platforms.
    pub vocabulary: Vocabulary,
    /// Whether it names the plans of workspaces.
    pub shows_plans: bool,
    /// Where it sends people who are not signed in.
    pub menu_path: MenuPath,
    /// The addresses and networks that deliveries come from.
    pub egress_addresses: Vec<String>,
}

impl Default for ConsoleOptions {
    fn default() -> Self {
        Self {
            embed_origins: Vec::new(),
            name: "Recadero".to_owned(),
            logo_url: None,
            accent: None,
            theme: Theme::Auto,
            spanish: Spanish::Spain,
            back_url: None,
            sign_in_url: None,
            vocabulary: Vocabulary::default(),
            shows_plans: true,
            menu_path: MenuPath::default(),
            egress_addresses: Vec::new(),
        }
    }
}

/// Whether the console is light or dark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Theme {
    /// As the browser prefers.
    Auto,
    /// Always light.
    Light,
    /// Always dark.
    Dark,
}

impl Theme {
    /// The value of the attribute `data-theme`, unless the browser decides.
    pub fn attribute(self) -> Option<&'static str> {
        match self {
            Self::Auto => None,
            Self::Light => Some("light"),
            Self::Dark => Some("dark"),
        }
    }
}

/// A colour in sRGB.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AccentColor([u8; 3]);

impl FromStr for AccentColor {
    type Err = String;

    /// Parses `#rrggbb`.
    fn from_str(text: &str) -> Result<Self, String> {
        let is_hex = |digits: &&str| digits.len() == 6 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
        let digits = text.strip_prefix('#').filter(is_hex);
        let number = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let [_, red, green, blue] = number.ok_or("expected a colour such as #3b3bd6")?.to_be_bytes();
        Ok(Self([red, green, blue]))
    }
}

impl AccentColor {
    /// The colour for the light and for the dark theme. It becomes darker or lighter until text in it can be read.
    pub fn readable(self) -> [String; 2] {
        let [light, dark] = BACKGROUNDS;
        [self.moved_towards(0, light), self.moved_towards(255, dark)].map(|[r, g, b]| format!("#{r:02x}{g:02x}{b:02x}"))
    }

    fn moved_towards(self, end: u8, background: [u8; 3]) -> [u8; 3] {
        const STEPS: u16 = 20;
        let mix = |step: u16| {
            self.0.map(|channel| {
                let sum = u16::from(channel) * (STEPS - step) + u16::from(end) * step;
                (sum / STEPS) as u8
            })
        };
        let is_readable = |color: &[u8; 3]| contrast(*color, background) >= CONTRAST_MIN;
        (0..=STEPS).map(mix).find(is_readable).unwrap_or([end; 3])
    }
}

/// The contrast ratio of two colours, as WCAG defines it.
fn contrast(one: [u8; 3], other: [u8; 3]) -> f64 {
    let luminance = |color: [u8; 3]| {
        let linear = color.map(|channel| {
            let value = f64::from(channel) / 255.0;
            if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
        });
        0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2]
    };
    let (one, other) = (luminance(one), luminance(other));
    (one.max(other) + 0.05) / (one.min(other) + 0.05)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_colour_is_written_as_in_css() {
        assert_eq!("#3b3bd6".parse(), Ok(AccentColor([0x3b, 0x3b, 0xd6])));
        for invalid in ["", "3b3bd6", "#3b3", "#3b3bdg", "blue", "#+b3bd6"] {
            assert!(invalid.parse::<AccentColor>().is_err(), "{invalid}");
        }
    }

    #[test]
    fn every_accent_can_be_read_in_both_themes() {
        for color in ["#3b3bd6", "#ffff00", "#ffffff", "#000000", "#808080", "#00c853", "#ff0000"] {
            let readable = color.parse::<AccentColor>().unwrap().readable();
            for (shown, background) in readable.iter().zip(BACKGROUNDS) {
                let shown: AccentColor = shown.parse().unwrap();
                assert!(contrast(shown.0, background) >= CONTRAST_MIN, "{color}: {shown:?}");
            }
        }
        assert_eq!("#3b3bd6".parse::<AccentColor>().unwrap().readable()[0], "#3b3bd6", "it was readable");
    }
}
