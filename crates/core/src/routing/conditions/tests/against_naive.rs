//! Compares patterns with a second evaluator, which is written without regard to speed.

use proptest::prelude::*;
use serde_json::{Map, Value, json};

use super::matches;

/// Whether an object matches a pattern, by the rules of the contract.
fn object_matches(pattern: &Map<String, Value>, event: &Value) -> bool {
    let nothing = Map::new();
    let candidates: Vec<&Map<String, Value>> = match event {
        Value::Object(object) => vec![object],
        Value::Array(elements) if !elements.is_empty() => {
            return elements.iter().any(|element| object_matches(pattern, element));
        }
        _ => vec![&nothing],
    };
    candidates.iter().any(|object| {
        pattern.iter().all(|(name, wanted)| match wanted {
            Value::Array(alternatives) if name == "$or" => {
                let event = Value::Object((*object).clone());
                alternatives.iter().any(|one| object_matches(one.as_object().expect("an object"), &event))
            }
            Value::Array(tests) => tests.iter().any(|test| field_passes(test, object.get(name))),
            Value::Object(inner) => object_matches(inner, object.get(name).unwrap_or(&Value::Null)),
            _ => unreachable!("a pattern has lists and objects"),
        })
    })
}

fn field_passes(test: &Value, value: Option<&Value>) -> bool {
    match (test.get("exists"), value) {
        (Some(exists), value) => value.is_some_and(has_scalar) == (*exists == json!(true)),
        (None, None) => false,
        (None, Some(Value::Array(elements))) => elements.iter().any(|element| field_passes(test, Some(element))),
        (None, Some(Value::Object(_))) => false,
        (None, Some(value)) => scalar_passes(test, value),
    }
}

fn has_scalar(value: &Value) -> bool {
    value.as_array().map_or(!value.is_object(), |elements| elements.iter().any(has_scalar))
}

fn fits_wildcard(text: &[u8], wildcard: &[u8]) -> bool {
    match wildcard {
        [] => text.is_empty(),
        [b'*', rest @ ..] => (0..=text.len()).any(|skipped| fits_wildcard(&text[skipped..], rest)),
        [first, rest @ ..] => text.first() == Some(first) && fits_wildcard(&text[1..], rest),
    }
}

/// Writes some of the objects inside an object as names with dots, as the bits of `choices` say.
fn with_dots(value: &Value, choices: &mut u64) -> Value {
    match value {
        Value::Array(elements) => elements.iter().map(|element| with_dots(element, choices)).collect(),
        Value::Object(members) => {
            let mut object = Map::new();
            for (name, value) in members {
                let mut value = with_dots(value, choices);
                let was_empty = value == json!({});
                if let Some(inner) = value.as_object_mut().filter(|_| name != "anything-but") {
                    inner.retain(|inner_name, inner_value| {
                        *choices = choices.rotate_right(1);
                        *choices & 1 == 0
                            || object.insert(format!("{name}.{inner_name}"), inner_value.clone()).is_some()
                    });
                }
                if was_empty || value != json!({}) {
                    object.insert(name.clone(), value);
                }
            }
            Value::Object(object)
        }
        scalar => scalar.clone(),
    }
}

fn scalar_passes(test: &Value, value: &Value) -> bool {
    let Value::Object(operator) = test else {
        return match (test.as_f64(), value.as_f64()) {
            (Some(wanted), Some(number)) => (wanted - number).abs() < f64::EPSILON,
            _ => test == value,
        };
    };
    let (name, operand) = operator.iter().next().expect("an operator");
    let text = value.as_str();
    let is_text = |holds: &dyn Fn(&str, &str) -> bool| {
        text.zip(operand.as_str()).is_some_and(|(text, operand)| holds(text, operand))
    };
    match name.as_str() {
        "prefix" => is_text(&|text, operand| text.starts_with(operand)),
        "suffix" => is_text(&|text, operand| text.ends_with(operand)),
        "equals-ignore-case" => is_text(&|text, operand| text.to_lowercase() == operand.to_lowercase()),
        "wildcard" => is_text(&|text, operand| fits_wildcard(text.as_bytes(), operand.as_bytes())),
        "anything-but" => match operand {
            Value::Array(values) => !values.iter().any(|other| scalar_passes(other, value)),
            other => !scalar_passes(other, value),
        },
        "numeric" => value.as_f64().is_some_and(|number| {
            operand.as_array().expect("a list").chunks(2).all(|pair| {
                let bound = pair[1].as_f64().expect("a number");
                match pair[0].as_str().expect("a comparison") {
                    "=" => (number - bound).abs() < f64::EPSILON,
                    "<" => number < bound,
                    "<=" => number <= bound,
                    ">" => number > bound,
                    _ => number >= bound,
                }
            })
        }),
        other => unreachable!("{other}"),
    }
}

fn scalar() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        (-3..4_i32).prop_map(Value::from),
        (-3..4_i32).prop_map(|number| Value::from(f64::from(number) / 2.0)),
        "[abAB]{0,3}".prop_map(Value::from),
    ]
}

fn event() -> impl Strategy<Value = Value> {
    let value = scalar().prop_recursive(4, 32, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map("[abc]", inner, 0..4).prop_map(|map| Value::Object(map.into_iter().collect())),
        ]
    });
    prop::collection::btree_map("[abc]", value, 0..4).prop_map(|map| Value::Object(map.into_iter().collect()))
}

fn test() -> impl Strategy<Value = Value> {
    let text = || "[abAB]{0,2}";
    let comparison = || prop::sample::select(vec!["=", "<", "<=", ">", ">="]);
    prop_oneof![
        4 => scalar(),
        1 => any::<bool>().prop_map(|exists| json!({"exists": exists})),
        1 => text().prop_map(|text| json!({"prefix": text})),
        1 => text().prop_map(|text| json!({"suffix": text})),
        1 => text().prop_map(|text| json!({"equals-ignore-case": text})),
        1 => r"\*?([ab]\*?){0,3}".prop_map(|text| json!({"wildcard": text})),
        1 => scalar().prop_map(|value| json!({"anything-but": value})),
        1 => prop::collection::vec(scalar(), 1..3).prop_map(|values| json!({"anything-but": values})),
        1 => text().prop_map(|text| json!({"anything-but": {"prefix": text}})),
        1 => (comparison(), -3..4_i32, comparison(), -3..4_i32).prop_map(|(a, x, b, y)| json!({"numeric": [a, x, b, y]})),
    ]
}

fn pattern() -> impl Strategy<Value = Value> {
    let tests = prop::collection::vec(test(), 1..4).prop_map(Value::from);
    let field = tests.prop_recursive(3, 24, 3, |inner| {
        prop::collection::btree_map("[abc]", inner, 1..4).prop_map(|map| Value::Object(map.into_iter().collect()))
    });
    let object = || {
        prop::collection::btree_map("[abc]", field.clone(), 1..4)
            .prop_map(|map| map.into_iter().collect::<Map<String, Value>>())
    };
    (object(), prop::collection::vec(object(), 0..3)).prop_map(|(mut object, alternatives)| {
        if !alternatives.is_empty() {
            object.insert("$or".to_owned(), alternatives.into_iter().map(Value::Object).collect());
        }
        Value::Object(object)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4_000))]

    #[test]
    fn patterns_match_as_the_naive_evaluator_says(pattern in pattern(), event in event()) {
        let expected = object_matches(pattern.as_object().expect("an object"), &event);
        prop_assert_eq!(matches(&pattern, &event), expected);
    }

    #[test]
    fn names_with_dots_give_the_result_of_nested_objects(pattern in pattern(), event in event(), mut choices: u64) {
        let expected = matches(&pattern, &event);
        prop_assert_eq!(matches(&with_dots(&pattern, &mut choices), &with_dots(&event, &mut choices)), expected);
    }
}
