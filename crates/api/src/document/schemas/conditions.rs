//! JSON schemas of conditions. `routing::conditions` has the rules.

use serde_json::json;
use utoipa::openapi::schema::{AdditionalProperties, AnyOfBuilder, ArrayBuilder, ObjectBuilder, SchemaType};
use utoipa::openapi::{Object, Ref, RefOr, Schema, Type};

use super::{all_of, or_null, published_type};

/// The names of the schemas for a pattern, for a test in a pattern, and for a test with an operator.
pub const PATTERN: &str = "Pattern";
pub const PATTERN_TEST: &str = "PatternTest";
pub const PATTERN_OPERATOR: &str = "PatternOperator";

const PATTERN_DESCRIPTION: &str = "A pattern for the content of an event, in the syntax of Amazon EventBridge. All fields \
    must match. A field is an object with further fields, or a list of values and operators, of which one must match. \
    `$or` has a list of patterns, of which one must match. A dot in a name means nesting. At most 10 levels, and 4 KiB for \
    all conditions of an endpoint. A request may also have the JSON of a pattern in a string. \
    Use that if your JSON library would round a number, because numbers are compared with every digit. A field that \
    the event lacks, or that is an object or an empty list, matches only `{\"exists\": false}`. A field that is null \
    exists. If the event's field is a list, one element must match, and several fields of its elements must match in \
    the same element. A pattern that can never match is refused.";

/// A reference to the schema of a pattern.
pub fn pattern() -> Ref {
    Ref::from_schema_name(PATTERN)
}

/// The schema of a pattern.
pub fn pattern_definition() -> Schema {
    let tests = ArrayBuilder::new().items(Ref::from_schema_name(PATTERN_TEST)).min_items(Some(1));
    let field = AnyOfBuilder::new().item(pattern()).item(tests.build());
    let alternatives = ArrayBuilder::new().items(pattern()).min_items(Some(1));
    ObjectBuilder::new()
        .description(Some(PATTERN_DESCRIPTION))
        .property("$or", alternatives.build())
        .min_properties(Some(1))
        .additional_properties(Some(AdditionalProperties::RefOr(RefOr::T(field.build().into()))))
        .examples([json!({"message": {"message": {"type": ["text", "attachment"]}}})])
        .build()
        .into()
}

/// The schema of an element in a list of a pattern.
pub fn test_definition() -> Schema {
    let scalar = || SchemaType::from_iter([Type::String, Type::Number, Type::Boolean, Type::Null]);
    let plain = |schema_type: SchemaType| ObjectBuilder::new().schema_type(schema_type).build();
    let text = || plain(Type::String.into());
    let ignoring_case = || operator("equals-ignore-case", text().into());
    let affix = || Schema::from(AnyOfBuilder::new().item(text()).item(ignoring_case()).build());
    let scalars = ArrayBuilder::new().items(plain(scalar())).min_items(Some(1)).build();
    let excluded = AnyOfBuilder::new()
        .item(plain(scalar()))
        .item(scalars)
        .item(operator("prefix", one_or_several(affix())))
        .item(operator("suffix", one_or_several(affix())))
        .item(operator("equals-ignore-case", one_or_several(text().into())))
        .item(operator("wildcard", one_or_several(text().into())));
    let range = ArrayBuilder::new()
        .description(Some("One or two comparisons, each followed by a number: `[\">\", 0, \"<=\", 5]`."))
        .items(plain(SchemaType::AnyValue))
        .min_items(Some(2))
        .max_items(Some(4))
        .build();
    AnyOfBuilder::new()
        .item(plain(scalar()))
        .item(operator("exists", plain(Type::Boolean.into()).into()))
        .item(operator("prefix", affix()))
        .item(operator("suffix", affix()))
        .item(ignoring_case())
        .item(operator("anything-but", excluded.build().into()))
        .item(operator("numeric", range.into()))
        .item(operator("wildcard", text().into()))
        .item(operator("cidr", text().into()))
        .item(operator("exactly", text().into()))
        .build()
        .into()
}

fn one_or_several(operand: Schema) -> Schema {
    let several = ArrayBuilder::new().items(RefOr::T(operand.clone())).min_items(Some(1));
    AnyOfBuilder::new().item(operand).item(several.build()).build().into()
}

/// What all operators have in common, and the type that a generator can use for them.
pub fn operator_definition() -> Object {
    let description = "An operator and its operand, such as `{\"prefix\": \"order-\"}`. \
        `equals-ignore-case` uses Unicode case folding, and `exactly` is the same as a plain string. In a \
        `wildcard`, `*` stands for any characters, and a backslash makes the next `*` or backslash literal.";
    ObjectBuilder::new().description(Some(description)).min_properties(Some(1)).max_properties(Some(1)).build()
}

/// An object with a single operator.
fn operator(name: &str, operand: Schema) -> Object {
    ObjectBuilder::new()
        .property(name, operand)
        .required(name)
        .extensions(all_of(json!(Ref::from_schema_name(PATTERN_OPERATOR))))
        .additional_properties(Some(AdditionalProperties::<Schema>::FreeForm(false)))
        .build()
}

/// The schema of an endpoint's conditions.
pub fn conditions() -> Object {
    let description = "Conditions on the content of events, by event type, by wildcard, or for `*`. An event must match \
                       every pattern that covers its type.";
    by_event_type(description, pattern().into())
}

/// The schema of a change of conditions.
pub fn condition_change() -> Object {
    let null = ObjectBuilder::new().schema_type(Type::Null).build();
    let pattern_or_null = AnyOfBuilder::new().item(pattern()).item(null).build();
    let description = "Conditions to change, by event type. A pattern replaces the previous one, and null removes it. To \
                       remove all conditions, set the field itself to null.";
    by_event_type(description, RefOr::T(pattern_or_null.into()))
}

fn by_event_type(description: &str, condition: RefOr<Schema>) -> Object {
    let all = ObjectBuilder::new().schema_type(Type::String).enum_values(Some(["*"]));
    let name = AnyOfBuilder::new().item(published_type()).item(Ref::from_schema_name(super::WILDCARD)).item(all);
    ObjectBuilder::new()
        .schema_type(or_null(Type::Object))
        .description(Some(description))
        .property_names(Some(Schema::from(name.build())))
        .additional_properties(Some(AdditionalProperties::RefOr(condition)))
        .examples([json!({"message.received": {"message": {"message": {"type": ["text"]}}}})])
        .build()
}
