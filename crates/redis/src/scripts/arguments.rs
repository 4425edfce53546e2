//! The arguments of scripts. Each type writes itself into a call, and gives the Lua expression that reads it there.

use bytes::Bytes;

use super::Declarations;

/// The keys and arguments of a call.
#[derive(Default, Debug)]
pub(crate) struct Inputs {
    pub keys: Vec<String>,
    pub arguments: Vec<Bytes>,
}

/// What the included files read, in the table `context`. A script gets only the fields that it uses.
#[derive(Default)]
pub(crate) struct Context {
    /// The time, or empty for that of the server.
    pub now: Bytes,
    /// The record `policy`.
    pub policy: Bytes,
    /// See `scripts/frame.lua`.
    pub frame: Bytes,
}

impl Context {
    pub const FIELDS: [&'static str; 3] = ["now", "policy", "frame"];

    /// The values of the fields with these names, in the order of [`Self::FIELDS`].
    pub fn into_values(self, names: &[&str]) -> Vec<Bytes> {
        let fields = Self::FIELDS.into_iter().zip([self.now, self.policy, self.frame]);
        fields.filter(|(name, _)| names.contains(name)).map(|(_, value)| value).collect()
    }
}

/// The type of an argument, or of a part of one.
pub(crate) trait Argument {
    fn write(&self, inputs: &mut Inputs);

    /// The expression that reads it, with the functions of `scripts/arguments.lua`.
    fn lua(declarations: &mut Declarations) -> String;
}

/// The name of a key. Redis needs to know which arguments are keys.
#[derive(Clone, Debug)]
pub(crate) struct Key(pub String);

/// A number that Lua sees as text, because it only passes it on or compares it. So it is exact also beyond 2^53.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Digits(pub u64);

impl Argument for Key {
    fn write(&self, inputs: &mut Inputs) {
        inputs.keys.push(self.0.clone());
    }

    fn lua(_: &mut Declarations) -> String {
        "next_key()".to_owned()
    }
}

macro_rules! single_arguments {
    ($($type:ty: |$value:ident| $bytes:expr => $lua:literal,)+) => {
        $(impl Argument for $type {
            fn write(&self, inputs: &mut Inputs) {
                let $value = self;
                inputs.arguments.push($bytes);
            }

            fn lua(_: &mut Declarations) -> String {
                $lua.to_owned()
            }
        })+
    };
}

single_arguments! {
    Bytes: |bytes| bytes.clone() => "next_argument()",
    String: |text| text.clone().into() => "next_argument()",
    Digits: |number| number.0.to_string().into() => "next_argument()",
    u64: |number| number.to_string().into() => "tonumber(next_argument())",
    usize: |number| number.to_string().into() => "tonumber(next_argument())",
    bool: |flag| Bytes::from_static(if *flag { b"1" } else { b"0" }) => "next_argument() == '1'",
}

/// `None` is nil in Lua.
impl<T: Argument> Argument for Option<T> {
    fn write(&self, inputs: &mut Inputs) {
        self.is_some().write(inputs);
        if let Some(value) = self {
            value.write(inputs);
        }
    }

    fn lua(declarations: &mut Declarations) -> String {
        format!("{} and {} or nil", bool::lua(declarations), T::lua(declarations))
    }
}

impl<T: Argument> Argument for Vec<T> {
    fn write(&self, inputs: &mut Inputs) {
        self.len().write(inputs);
        self.iter().for_each(|element| element.write(inputs));
    }

    fn lua(declarations: &mut Declarations) -> String {
        match T::lua(declarations).as_str() {
            "next_argument()" => "next_list(next_argument)".to_owned(),
            "next_key()" => "next_list(next_key)".to_owned(),
            element => format!("next_list(function() return {element} end)"),
        }
    }
}

/// Declares structs that scripts get as tables with the same fields.
macro_rules! arguments {
    ($($(#[$doc:meta])* struct $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty,)* })+) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug)]
            pub(crate) struct $name { $($(#[$field_doc])* pub $field: $type,)* }

            #[allow(unused_variables, reason = "some scripts have no arguments")]
            impl $crate::scripts::arguments::Argument for $name {
                fn write(&self, inputs: &mut $crate::scripts::arguments::Inputs) {
                    $($crate::scripts::arguments::Argument::write(&self.$field, inputs);)*
                }

                fn lua(declarations: &mut $crate::scripts::Declarations) -> String {
                    let fields: Vec<String> = Vec::from([$(format!(
                        "{} = {}",
                        stringify!($field),
                        <$type as $crate::scripts::arguments::Argument>::lua(declarations),
                    )),*]);
                    format!("{{{}}}", fields.join(", "))
                }
            }
        )+
    };
}

pub(crate) use arguments;

#[cfg(test)]
mod tests {
    use super::*;

    arguments! {
        struct Example { key: Key, limit: usize, after: Option<Digits>, flags: Vec<bool>, }
    }

    #[test]
    fn lua_reads_the_fields_in_the_order_in_which_they_are_written() {
        let mut inputs = Inputs::default();
        Example { key: Key("k".to_owned()), limit: 7, after: Some(Digits(8)), flags: vec![true, false] }
            .write(&mut inputs);
        assert_eq!((inputs.keys, inputs.arguments.concat()), (vec!["k".to_owned()], b"718210".to_vec()));
        assert_eq!(
            Example::lua(&mut Declarations::default()),
            "{key = next_key(), limit = tonumber(next_argument()), after = next_argument() == '1' and next_argument() or \
             nil, flags = next_list(function() return next_argument() == '1' end)}"
        );
    }
}
