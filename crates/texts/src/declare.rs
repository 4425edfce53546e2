//! The macro that declares texts. [The crate's documentation](crate) shows how to use it.

/// Turns each group into a struct with a field per text, and into the constants `ENGLISH` and `SPANISH` of that struct.
macro_rules! texts {
    ($(
        $(#[$group_doc:meta])*
        $group:ident {$(
            $(#[$doc:meta])*
            $name:ident $(($($parameters:tt)*))? $(-> $type:ty)? $({$($body:tt)*})? $(: $inner:ident,)?
        )*}
    )*) => {$(
        $(#[$group_doc])*
        pub struct $group {$(
            $(#[$doc])*
            pub $name: texts!(@type $(($($parameters)*))? $(-> $type)? $($inner)?),
        )*}

        impl $group {
            pub(crate) const ENGLISH: Self =
                Self { $($name: texts!(@field ENGLISH $(($($parameters)*))? $({$($body)*})? $($inner)?),)* };
            pub(crate) const SPANISH: Self =
                Self { $($name: texts!(@field SPANISH $(($($parameters)*))? $({$($body)*})? $($inner)?),)* };
        }
    )*};

    // The type of a field.
    (@type) => { $crate::Text };
    (@type $inner:ident) => { $inner };
    (@type -> $type:ty) => { $type };
    (@type ($($name:ident: $parameter:ty),*)) => { fn($($parameter),*) -> String };
    (@type ($($name:ident: $parameter:ty),*) -> $type:ty) => { fn($($parameter),*) -> $type };

    // Its value in a language.
    (@field $language:ident $inner:ident) => { $inner::$language };
    (@field $language:ident $body:tt) => { texts!(@choose $language $body) };
    (@field $language:ident ($($name:ident: $parameter:ty),*) $body:tt) => {
        |$($name),*| texts!(@result $language $body)
    };

    // What a text with values returns. `into` lets one case be a literal and another a `String`.
    (@result $language:ident { match $($value:ident).+ { $($case:pat => $body:tt)* } }) => {
        match $($value).+ { $($case => texts!(@result $language $body),)* }
    };
    (@result $language:ident $body:tt) => { texts!(@choose $language $body).into() };

    (@choose ENGLISH { en: $en:expr, es: $es:expr $(,)? }) => { $en };
    (@choose SPANISH { en: $en:expr, es: $es:expr $(,)? }) => { $es };
}
