//! Programs that are written against the library of a release still compile.
//!
//! Each release has a file that uses every documented item under `recadero::`, with its signature, fields, variants and
//! traits. `record_library.py` writes it. The compiler is the test, and none of that code runs. After an error in it,
//! restore the item, or re-export it at its path. `documented.py` checks that nothing is added by accident.
//!
//! From 0.3.0 on, the file also builds each struct and matches each enum in full, if a program can do so with documented
//! names. Such a type cannot gain a field or a variant, not even a hidden one. Keep new data in a hidden type beside it.
//!
//! Rejected: comparing the JSON of rustdoc in every run. It is unstable, and takes minutes to build.

/// A value of any type.
fn any<T>() -> T {
    unreachable!("this code is only compiled")
}

/// The function takes these arguments and returns this type.
macro_rules! call {
    ($function:expr, ($($argument:ty),*) -> $result:ty) => {
        let _: $result = $function($(any::<$argument>()),*);
    };
}

/// Like `call`, for an asynchronous function.
macro_rules! awaits {
    ($function:expr, ($($argument:ty),*) -> $result:ty) => {
        let _: $result = $function($(any::<$argument>()),*).await;
    };
}

/// Like `call`, for a function that returns `impl Trait`.
macro_rules! opaque {
    ($function:expr, ($($argument:ty),*) -> $traits:ty) => {
        let _: &$traits = &$function($(any::<$argument>()),*);
    };
}

/// The struct has at least these public fields.
macro_rules! fields {
    ($struct:ty { $($name:tt: $type:ty),* }) => {
        $(let _: $type = any::<$struct>().$name;)*
    };
}

/// The variant has at least these fields.
macro_rules! variant {
    ($($path:ident)::+ { $($name:ident: $type:ty),* }) => {
        if let $($path)::+ { $($name,)* .. } = &any() {
            $(let _: $type = *$name;)*
        }
    };
}

/// The enum has at least these variants without fields.
macro_rules! units {
    ($enum:ty: $($name:ident)*) => {
        $(let _: $enum = <$enum>::$name;)*
    };
}

/// The struct or variant has exactly these fields.
macro_rules! literal {
    ($($path:ident)::+ { $($name:tt)* }) => {
        $($path)::+ { $($name: any()),* }
    };
}

/// The enum has exactly these variants.
macro_rules! exhaustive {
    ($enum:ty, $path:path: $($name:ident)*) => {{
        use $path as Enum;
        match any::<$enum>() {
            $(Enum::$name { .. } => {})*
        }
    }};
}

/// The type implements at least these traits.
macro_rules! implements {
    ($type:ty: $($traits:tt)*) => {{
        fn check<Type: ?Sized + $($traits)*>() {}
        check::<$type>();
    }};
}

#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "generated, and never called")]
#[path = "d4e8a08/library.rs"]
mod d4e8a08;

#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "generated, and never called")]
#[path = "4219ae2/library.rs"]
mod release_4219ae2;

#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "generated, and never called")]
#[path = "f388de5/library.rs"]
mod f388de5;

#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "generated, and never called")]
#[path = "564004c/library.rs"]
mod release_564004c;

#[rustfmt::skip]
#[allow(warnings, clippy::all, reason = "generated, and never called")]
#[path = "b775acd/library.rs"]
mod b775acd;

/// These types have locks, and programs may use them in `catch_unwind`. The recorded files leave out these traits.
const _: () = {
    const fn is_unwind_safe<T: std::panic::UnwindSafe + std::panic::RefUnwindSafe>() {}
    is_unwind_safe::<recadero::api::WorkspaceTokens>();
    is_unwind_safe::<recadero::consume::local::LocalBroker>();
    is_unwind_safe::<recadero::deliver::members::Members>();
    is_unwind_safe::<recadero::dns::system::SystemLookup>();
    is_unwind_safe::<recadero::observe::health::Health>();
    is_unwind_safe::<recadero::observe::log::LogSink>();
};
