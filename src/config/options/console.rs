//! The options for the look of the console, and for embedding it.

use clap::Args;
use recadero_api::{AccentColor, Spanish, Theme};
use url::Url;

use crate::config::check;
use crate::config::parse::choice;

/// How the console looks, and which sites may embed it.
#[derive(Args, Clone)]
#[command(next_help_heading = "Console")]
pub struct Console {
    /// Sites that may show the console in a frame, such as https://app.example.com
    #[arg(long, env = "RECADERO_CONSOLE_EMBED_ORIGINS", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::origin)]
    pub console_embed_origins: Vec<String>,
    /// Name in the console's header and titles
    #[arg(long, env = "RECADERO_CONSOLE_NAME", value_name = "TEXT", default_value = "Recadero")]
    pub console_name: String,
    /// Logo in the console's header
    #[arg(long, env = "RECADERO_CONSOLE_LOGO_URL", value_name = "URL", value_parser = check::web_url)]
    pub console_logo_url: Option<Url>,
    /// Colour of links and buttons, such as #3b3bd6; it is adjusted where its contrast is too low
    #[arg(long, env = "RECADERO_CONSOLE_ACCENT", value_name = "COLOR")]
    pub console_accent: Option<AccentColor>,
    /// Colours of the console: auto (as the browser prefers), light or dark
    #[arg(long, env = "RECADERO_CONSOLE_THEME", value_name = "THEME", default_value = "auto")]
    #[arg(value_parser = choice(&[("auto", Theme::Auto), ("light", Theme::Light), ("dark", Theme::Dark)]))]
    pub console_theme: Theme,
    /// Spanish of the console: es-ES (the button "Añadir webhook") or es-419 ("Agregar webhook")
    #[arg(long, env = "RECADERO_CONSOLE_SPANISH", value_name = "LOCALE", default_value = "es-ES")]
    #[arg(value_parser = choice(&[("es-ES", Spanish::Spain), ("es-419", Spanish::LatinAmerica)]))]
    pub console_spanish: Spanish,
    /// Page of the platform that the console links back to
    #[arg(long, env = "RECADERO_CONSOLE_BACK_URL", value_name = "URL", value_parser = check::web_url)]
    pub console_back_url: Option<Url>,
}
