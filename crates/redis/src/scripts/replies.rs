//! The replies of scripts. Lua's nil and false, and a field that a script leaves out, read as 0, false, empty or `None`.

use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::store::Result;
use redis::Value;

use super::Declarations;
use crate::connection::reply::{array, bytes, corrupt, number, small_number, string};

/// The type of a reply, or of a part of one.
pub(crate) trait Reply: Sized {
    fn read(value: Value) -> Result<Self>;

    /// Adds the records and enums that it consists of.
    fn declare(_declarations: &mut Declarations) {}
}

/// A list whose elements come in twos, as members and their scores do.
pub(crate) struct Pairs<A, B>(pub Vec<(A, B)>);

/// A record, or the text of the error that has ended the work on it while the script went on.
pub(crate) struct Caught<T>(pub std::result::Result<T, String>);

macro_rules! single_replies {
    ($($type:ty: |$value:pat_param| $read:expr,)+) => {
        $(impl Reply for $type {
            fn read($value: Value) -> Result<Self> {
                $read
            }
        })+
    };
}

single_replies! {
    (): |_| Ok(()),
    Value: |value| Ok(value),
    bool: |value| Ok(number(value)? != 0),
    u32: |value| small_number(value),
    u64: |value| number(value),
    usize: |value| Ok(small_number(value)? as usize),
    Vec<u8>: |value| if value == Value::Nil { Ok(Vec::new()) } else { bytes(value) },
    String: |value| if value == Value::Nil { Ok(String::new()) } else { string(value) },
    WorkspaceId: |value| Ok(Self::trusted(string(value)?)),
    EndpointId: |value| Ok(Self::trusted(string(value)?)),
    EventId: |value| Ok(Self::trusted(string(value)?)),
    LaneId: |value| Self::parse(&string(value)?).ok_or_else(|| corrupt("the name of a lane")),
}

impl<T: Reply> Reply for Option<T> {
    fn read(value: Value) -> Result<Self> {
        if value == Value::Nil { Ok(None) } else { T::read(value).map(Some) }
    }

    fn declare(declarations: &mut Declarations) {
        T::declare(declarations);
    }
}

impl<T: Reply> Reply for Vec<T> {
    fn read(value: Value) -> Result<Self> {
        array(value)?.into_iter().map(T::read).collect()
    }

    fn declare(declarations: &mut Declarations) {
        T::declare(declarations);
    }
}

impl<A: Reply, B: Reply> Reply for Pairs<A, B> {
    fn read(value: Value) -> Result<Self> {
        let mut elements = array(value)?.into_iter();
        let mut pairs = Vec::with_capacity(elements.len() / 2);
        while let (Some(first), Some(second)) = (elements.next(), elements.next()) {
            pairs.push((A::read(first)?, B::read(second)?));
        }
        Ok(Self(pairs))
    }
}

impl<T: Reply> Reply for Caught<T> {
    fn read(value: Value) -> Result<Self> {
        match value {
            Value::Array(_) => Ok(Self(Ok(T::read(value)?))),
            error => Ok(Self(Err(string(error)?))),
        }
    }

    fn declare(declarations: &mut Declarations) {
        T::declare(declarations);
    }
}

/// Declares records that scripts return. A script builds `TrimReply` as `trim_reply{field = value}`.
macro_rules! replies {
    ($($(#[$doc:meta])* struct $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty,)+ })+) => {
        $(
            $(#[$doc])*
            pub(crate) struct $name { $($(#[$field_doc])* pub $field: $type,)+ }

            impl $crate::scripts::replies::Reply for $name {
                fn read(value: redis::Value) -> recadero_core::store::Result<Self> {
                    let mut fields = $crate::connection::reply::array(value)?.into_iter();
                    Ok(Self { $($field: $crate::scripts::replies::Reply::read(fields.next().unwrap_or_default())?,)+ })
                }

                fn declare(declarations: &mut $crate::scripts::Declarations) {
                    declarations.replies.insert(stringify!($name), &[$(stringify!($field)),+]);
                    $(<$type as $crate::scripts::replies::Reply>::declare(declarations);)+
                }
            }
        )+
    };
}

/// Declares an enum that a script returns. The script has a constant for each value, such as `PUT_DONE`.
macro_rules! reply_enum {
    ($(#[$doc:meta])* enum $type:ident as $name:literal { $($variant:ident = $value:literal),+ }) => {
        $crate::encoding::record::lua_enum! { $(#[$doc])* pub(crate) enum $type as $name { $($variant = $value),+ } }

        impl $crate::scripts::replies::Reply for $type {
            fn read(value: redis::Value) -> recadero_core::store::Result<Self> {
                let code = u8::try_from($crate::connection::reply::number(value)?).ok();
                code.and_then(Self::from_code).ok_or_else(|| $crate::connection::reply::corrupt(Self::NAME))
            }

            fn declare(declarations: &mut $crate::scripts::Declarations) {
                declarations.codes.extend(Self::lua_constants());
            }
        }
    };
}

pub(crate) use replies;
pub(crate) use reply_enum;

#[cfg(test)]
mod tests {
    use super::*;

    replies! {
        struct ExampleReply { count: u64, is_done: bool, text: String, next: Option<u64>, lanes: Vec<LaneId>, }
    }

    #[test]
    fn fields_that_a_script_leaves_out_are_empty() {
        let ExampleReply { count, is_done, text, next, lanes } =
            ExampleReply::read(Value::Array(vec![Value::Int(3), Value::Nil])).unwrap();
        assert_eq!((count, is_done, text.as_str(), next, lanes), (3, false, "", None, Vec::new()));
    }
}
