//! Reads replies of the server. An unexpected type is a bug of a script or of the server, and never data, so the error
//! is [`StoreError::Refused`].

use recadero_core::store::{Result, StoreError};
use redis::Value;

/// The elements of an array. Nil is an empty array.
pub(crate) fn array(value: Value) -> Result<Vec<Value>> {
    match value {
        Value::Array(elements) => Ok(elements),
        Value::Nil => Ok(Vec::new()),
        other => Err(unexpected(&other)),
    }
}

/// The elements of an array with a fixed length.
pub(crate) fn array_of<const N: usize>(value: Value) -> Result<[Value; N]> {
    array(value)?.try_into().map_err(|elements: Vec<Value>| unexpected(&Value::Array(elements)))
}

pub(crate) fn bytes(value: Value) -> Result<Vec<u8>> {
    match value {
        Value::BulkString(bytes) => Ok(bytes),
        Value::SimpleString(text) => Ok(text.into_bytes()),
        Value::Int(number) => Ok(number.to_string().into_bytes()),
        Value::Okay => Ok(b"OK".to_vec()),
        other => Err(unexpected(&other)),
    }
}

pub(crate) fn string(value: Value) -> Result<String> {
    String::from_utf8(bytes(value)?).map_err(|error| StoreError::Refused(format!("unexpected reply: {error}")))
}

/// A string, or `None` for nil.
pub(crate) fn optional_string(value: Value) -> Result<Option<String>> {
    match value {
        Value::Nil => Ok(None),
        value => string(value).map(Some),
    }
}

/// A number, as an integer or a string. Nil is 0.
pub(crate) fn number(value: Value) -> Result<u64> {
    match value {
        Value::Int(number) => u64::try_from(number).map_err(|_| unexpected(&Value::Int(number))),
        Value::Nil => Ok(0),
        value => {
            let text = string(value)?;
            text.parse().map_err(|_| StoreError::Refused(format!("unexpected reply: {text:?} is not a number")))
        }
    }
}

/// A number of at most 32 bits.
pub(crate) fn small_number(value: Value) -> Result<u32> {
    let number = number(value)?;
    u32::try_from(number).map_err(|_| too_large(number))
}

/// The item that a reply names by its position. Lua counts from 1.
pub(crate) fn nth<T>(items: &[T], position: usize) -> Result<&T> {
    let item = position.checked_sub(1).and_then(|index| items.get(index));
    item.ok_or_else(|| StoreError::Refused(format!("unexpected reply: position {position} of {}", items.len())))
}

/// The error for a reply of another type or length than expected. It does not contain the data of strings and arrays.
pub(crate) fn unexpected(value: &Value) -> StoreError {
    let kind = match value {
        Value::Array(elements) => format!("an array of length {}", elements.len()),
        Value::BulkString(bytes) => format!("a string of {} bytes", bytes.len()),
        other => format!("{other:?}"),
    };
    StoreError::Refused(format!("unexpected reply: {kind}"))
}

/// The error for stored data that cannot be parsed. `what` names the data, such as "an event".
pub(crate) fn corrupt(what: &str) -> StoreError {
    StoreError::Refused(format!("the store contains corrupt data: {what}"))
}

fn too_large(number: u64) -> StoreError {
    StoreError::Refused(format!("unexpected reply: {number} is too large"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nil_is_an_empty_value() {
        assert!(array(Value::Nil).unwrap().is_empty());
        assert_eq!(optional_string(Value::Nil).unwrap(), None);
        assert_eq!(number(Value::Nil).unwrap(), 0);
    }

    #[test]
    fn an_error_about_the_type_does_not_contain_the_data() {
        let data = Value::BulkString(b"secret".to_vec());
        for error in [array(data.clone()).unwrap_err(), unexpected(&Value::Array(vec![data]))] {
            assert!(matches!(&error, StoreError::Refused(text) if !text.contains("secret")), "{error}");
        }
    }
}
