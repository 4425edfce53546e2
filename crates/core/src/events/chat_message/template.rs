//! Lines with placeholders, such as `{customer.name} paid {order.total}`.

use super::values::Values;

/// The maximum size of an operator's message.
const LINES_MAX: usize = 5;
const CHARS_MAX: usize = 1_000;

/// Checks an operator's message. Each placeholder must be in the sample, which finds misspelt ones.
///
/// # Errors
///
/// The mistake, as a sentence without its subject.
pub fn check(template: &str, sample: &str) -> Result<(), String> {
    if template.trim().is_empty() || template.lines().count() > LINES_MAX || template.chars().count() > CHARS_MAX {
        return Err(format!("must have 1 to {LINES_MAX} lines, and at most {CHARS_MAX} characters"));
    }
    let values = Values::of(sample.as_bytes());
    let check_path = |path: &str| match values.json(path) {
        None => Err(format!(
            "has {{{path}}}, which the sample lacks; write a path such as {{order.id}}, or add the value to the sample"
        )),
        Some(json) if json.contains('{') && values.text(path).is_none() => {
            Err(format!("has {{{path}}}, which is no text; name one of the values in it"))
        }
        Some(_) => Ok(String::new()),
    };
    template.lines().try_for_each(|line| replace(line, check_path).map(drop))
}

/// A line with its values. `None` if one is missing, or the line is empty.
pub fn fill(line: &str, values: &Values<'_>) -> Option<String> {
    replace(line.trim(), |path| values.text(path).ok_or_else(String::new)).ok().filter(|line| !line.is_empty())
}

/// Replaces each placeholder with the value of its path.
pub fn replace(line: &str, mut value_of: impl FnMut(&str) -> Result<String, String>) -> Result<String, String> {
    let unpaired = || "has a brace that belongs to no placeholder; write one pair, as in {order.id}".to_owned();
    let mut text = String::new();
    let mut rest = line;
    while let Some(start) = rest.find(['{', '}']) {
        let placeholder = rest[start..].strip_prefix('{').and_then(|open| open.split_once('}'));
        let (path, after) = placeholder.filter(|(path, _)| !path.contains('{')).ok_or_else(unpaired)?;
        text += &rest[..start];
        text += &value_of(path.trim())?;
        rest = after;
    }
    Ok(text + rest)
}
