//! A class of the console has one meaning, so it belongs to one style sheet.
//!
//! The sheets are joined into one. If two of them use the same name for different things, each thing gets the rules of
//! both. A sheet claims a class with a selector that begins with it: `.step`, `.step > .hint` or `form.step`. It may
//! adjust the class of another sheet within one of its own (`.step > .hint`), or for a variant or state (`.card.slim`).

use super::{File, files};

/// A class at the start of a selector.
struct Claim<'a> {
    sheet: &'a str,
    /// Empty if the selector applies to every element.
    element: &'a str,
    class: &'a str,
}

impl Claim<'_> {
    fn collides_with(&self, other: &Self) -> bool {
        let same_elements = self.element == other.element || self.element.is_empty() || other.element.is_empty();
        self.sheet != other.sheet && self.class == other.class && same_elements
    }
}

/// All selectors of a sheet, also those within `@media`.
fn selectors(text: &str) -> Vec<&str> {
    let mut selectors = Vec::new();
    for before_block in text.split_inclusive('{').filter_map(|part| part.strip_suffix('{')) {
        let after_comment = before_block.rsplit("*/").next().unwrap();
        let list = after_comment.rsplit('}').next().unwrap();
        // The commas in `:is(a, b)` do not end a selector.
        let mut depth = 0;
        let parts = list.split(|character| {
            match character {
                '(' => depth += 1,
                ')' => depth -= 1,
                _ => {}
            }
            character == ',' && depth == 0
        });
        selectors.extend(parts.map(str::trim));
    }
    selectors
}

fn claim<'a>(sheet: &'a str, selector: &'a str) -> Option<Claim<'a>> {
    let is_name = |text: &str| text.chars().all(|character| character.is_alphanumeric() || "-_".contains(character));
    let (element, class) = selector.split([' ', '>']).next()?.split_once('.')?;
    (is_name(element) && is_name(class)).then_some(Claim { sheet, element, class })
}

fn claims(sheet: &File) -> Vec<Claim<'_>> {
    selectors(&sheet.text).into_iter().filter_map(|selector| claim(&sheet.path, selector)).collect()
}

fn collisions(sheets: &[File]) -> Vec<String> {
    let claims: Vec<_> = sheets.iter().flat_map(claims).collect();
    let mut collisions = Vec::new();
    for (index, first) in claims.iter().enumerate() {
        for second in claims[index..].iter().filter(|other| first.collides_with(other)) {
            collisions.push(format!(".{} is in {} and in {}", first.class, first.sheet, second.sheet));
        }
    }
    collisions.sort();
    collisions.dedup();
    collisions
}

#[test]
fn a_class_belongs_to_one_style_sheet() {
    let mut sheets = files();
    sheets.retain(|file| file.path.starts_with("crates/console/") && file.path.ends_with(".css"));
    assert!(sheets.len() > 1, "the style sheets are not found");
    assert!(sheets.iter().all(|sheet| !claims(sheet).is_empty()), "the selectors are not found");
    let collisions = collisions(&sheets);
    assert!(collisions.is_empty(), "rename one class, or move its rules:\n{}", collisions.join("\n"));
}

#[test]
fn a_class_in_two_style_sheets_is_found() {
    let beside = |text: &str| {
        let first = File::new("a.css", "/* Steps */\n.step { margin: .5rem; }\nul.plain { margin: 0; }");
        collisions(&[first, File::new("b.css", text)])
    };
    let wrong = [
        ".step { display: flex; }",
        "a { top: 0; }\n/* Why, and how. */\n.step > b { top: 0; }",
        "a, form.step { top: 0; }",
        "@media (max-width: 40em) { .step { top: 0; } }",
    ];
    for text in wrong {
        assert_eq!(beside(text), [".step is in a.css and in b.css"], "{text}");
    }
    let right = [".repair .step {}", ".step.last {}", ".step:focus {}", "button.plain {}", ".a :is(b, .step, i) {}"];
    for text in right {
        assert!(beside(text).is_empty(), "{text}");
    }
}
