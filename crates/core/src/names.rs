//! Enums whose values have names: in the API, in files, in the store or as labels of metrics.

/// Defines an enum with a name for each value, and `as_str`, which returns that name.
///
/// ```
/// recadero_core::names! {
///     #[derive(Clone, Copy, PartialEq, Debug)]
///     enum Level {
///         Low = "low",
///         VeryHigh = "very_high",
///     }
///     with all, parse;
/// }
/// assert_eq!(Level::ALL.map(Level::as_str), ["low", "very_high"]);
/// assert_eq!(Level::parse("very_high"), Some(Level::VeryHigh));
/// ```
///
/// The optional `with` adds more.
///
/// - `serde`, which must come first: `Serialize` and `Deserialize`, with the same names
/// - `all` or `all_as_slice`: the constant `ALL`, as an array or as a slice
/// - `parse`: the reverse of `as_str`
#[macro_export]
macro_rules! names {
    (
        $(#[$attribute:meta])*
        $visibility:vis enum $name:ident { $($(#[$value_attribute:meta])* $value:ident = $text:literal,)+ }
        with serde $(, $member:ident)*;
    ) => {
        $crate::names! {
            $(#[$attribute])*
            #[derive(serde::Serialize, serde::Deserialize)]
            $visibility enum $name { $($(#[$value_attribute])* #[serde(rename = $text)] $value = $text,)+ }
            with $($member),*;
        }
    };
    (
        $(#[$attribute:meta])*
        $visibility:vis enum $name:ident { $($(#[$value_attribute:meta])* $value:ident = $text:literal,)+ }
        $(with $($member:ident),*;)?
    ) => {
        $(#[$attribute])*
        $visibility enum $name {
            $($(#[$value_attribute])* $value,)+
        }

        impl $name {
            $crate::names!(@each [as_str $($($member)*)?] [$($value = $text,)+]);
        }
    };
    (@each [$($member:ident)+] $values:tt) => {
        $($crate::names!(@$member $values);)+
    };
    (@as_str [$($value:ident = $text:literal,)+]) => {
        /// The name of this value.
        pub fn as_str(self) -> &'static str {
            match self {
                $(Self::$value => $text,)+
            }
        }
    };
    (@parse [$($value:ident = $text:literal,)+]) => {
        /// The value with this name.
        pub fn parse(name: &str) -> Option<Self> {
            match name {
                $($text => Some(Self::$value),)+
                _ => None,
            }
        }
    };
    (@all [$($value:ident = $text:literal,)+]) => {
        /// All values, in the order of their definition.
        pub const ALL: [Self; [$($text),+].len()] = [$(Self::$value),+];
    };
    (@all_as_slice [$($value:ident = $text:literal,)+]) => {
        /// All values, in the order of their definition.
        pub const ALL: &[Self] = &[$(Self::$value),+];
    };
}
