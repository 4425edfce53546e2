//! Why a condition is not valid, in Spanish. The English sentences are those of the API, which [`PatternError`] displays.

use recadero_core::routing::conditions::{
    OPERATORS, PATTERN_BYTES_MAX, PATTERN_LEVELS_MAX, PatternError, PatternProblem,
};

pub(super) fn in_spanish(PatternError { path, problem }: &PatternError) -> String {
    let problem = match problem {
        PatternProblem::NotJson(_) => "no es JSON válido",
        PatternProblem::TooLarge { bytes } => &format!("ocupa {bytes} bytes y el máximo es {PATTERN_BYTES_MAX}"),
        PatternProblem::TooDeep => &format!("tiene más de {PATTERN_LEVELS_MAX} niveles"),
        PatternProblem::NotAnObject => r#"debe ser un objeto, como {"contact":{"status":["open"]}}"#,
        PatternProblem::NoFields => "el objeto está vacío; indica al menos un campo",
        PatternProblem::NamedTwice => {
            "aparece dos veces, porque un punto indica un campo anidado; escribe sus valores en una sola lista"
        }
        PatternProblem::NotAList => r#"debe ser una lista de valores, como ["text"], o un objeto"#,
        PatternProblem::NoValues => "la lista está vacía; indica al menos un valor",
        PatternProblem::NestedList => "tiene una lista dentro de otra; escribe sus valores directamente",
        PatternProblem::AlternativesNotAList => "debe ser una lista de objetos",
        PatternProblem::NoAlternatives => "la lista está vacía; indica al menos un objeto",
        PatternProblem::NotOneOperator => &format!("cada objeto de la lista debe tener un solo operador: {OPERATORS}"),
        PatternProblem::UnknownOperator(name) => &format!("«{name}» no es un operador; usa uno de estos: {OPERATORS}"),
        PatternProblem::NotAString(operator) => &format!("{operator} necesita un texto entre comillas"),
        PatternProblem::InvalidExists => "exists debe ser true o false",
        PatternProblem::InvalidNumeric => r#"numeric debe ser una lista como [">", 0, "<=", 5], con = < <= > o >="#,
        PatternProblem::EmptyRange => {
            "numeric no se cumple nunca, porque ningún número está en su rango; revisa los límites"
        }
        PatternProblem::InvalidCidr => r#"cidr debe ser una red, como "10.0.0.0/24" o "2001:db8::1/128""#,
        PatternProblem::TwoStars => "wildcard tiene dos asteriscos seguidos; uno solo ya equivale a cualquier texto",
        PatternProblem::InvalidEscape => {
            "en wildcard, tras una barra invertida debe ir un asterisco u otra barra invertida"
        }
        PatternProblem::InvalidAnythingBut => {
            "anything-but admite un solo operador: prefix, suffix, equals-ignore-case o wildcard"
        }
        PatternProblem::EmptyAnythingBut => "anything-but está vacío; indica al menos un valor",
        PatternProblem::EmptyAffix => {
            r#"anything-but con un prefijo o sufijo vacío excluye todos los textos; quita """#
        }
    };
    if path.is_empty() {
        format!("Esta condición no es válida: {problem}.")
    } else {
        format!("Esta condición no es válida en {path}: {problem}.")
    }
}
