//! The Lua scripts. Each is atomic, and is named after its operation or a step of it.
//!
//! A script is a file in the folder of its subject, and `scripts.rs` beside it [declares](declare_scripts) its arguments and its
//! reply. The script finds the [`arguments`] in the table `args`, and builds a record of its [`replies`] as
//! `<name>_reply{field = value}`. A name that is not declared fails a test.
//!
//! A file can have directives:
//!
//! - `--@include <folder>/<name> …` inserts the files `<folder>/<name>.lua`, each only once.
//! - `--@records <name> …` inserts the functions for records of [`schema`](crate::schema), and allows those of [`inline`].
//!   For an enum, it provides constants such as `STEP_NEXT`.
//! - `--@constants <NAME> …` replaces these names by their values from [`constants`](crate::schema::constants). Unlike
//!   locals, they cost nothing in a call.
//! - `--@keys <kind> <name> …` says which keys of each partition, workspace, endpoint or lane of its
//!   [frame](crate::scripts::frame) the script gets. A script without a frame has its keys among its arguments.
//! - `--@flags <flag>` passes a flag to Redis. `allow-oom` is for scripts that free memory, and for small writes that
//!   they depend on. Others that write are refused when Redis is full, before they have written anything.
//!
//! Lua allows a script 200 locals, and each function can use 60 of them. So a file with many functions has them in a table
//! of its name: `Health.save` is in `health.lua`. The files of the fast path, and the basic ones that most scripts include,
//! have plain local functions. Either way, define a function before its uses, because those without a later use are left
//! out. A test fails when a script comes close to a limit.
//!
//! Redis identifies a script by the hash of its text, so two releases can use one Redis at the same time. An error of
//! Redis names that hash and a line of the final text, which `recadero scripts` prints.
//!
//! Rejected:
//!
//! - Transactions. They need a second round trip to decide.
//! - A function library. It saves about 25 µs per call, or 8 % of the instructions, but is shared state with its own
//!   versions and permissions.

pub(crate) mod arguments;
mod assembly;
pub(crate) mod frame;
mod inline;
pub(crate) mod replies;

use std::collections::{BTreeMap, BTreeSet};

use self::arguments::{Argument, Context};
use self::assembly::{KeyNames, Source};
use self::replies::Reply;

/// A script.
#[derive(Debug)]
pub struct Script {
    /// The text with everything that it includes.
    pub text: String,
    /// The hash that `EVALSHA` takes.
    pub hash: String,
    pub(crate) keys: KeyNames,
    /// The fields of [`Context`] that it reads, in the order of its first arguments.
    pub(crate) context: Vec<&'static str>,
}

/// The arguments of a script. [`declare_scripts`] implements this.
pub(crate) trait Call: Argument {
    type Reply: Reply;
    /// The names of the arguments.
    const FIELDS: &'static [&'static str];

    fn script() -> &'static Script;
}

/// What the types of a script's arguments and reply add to its text.
#[derive(Default)]
pub(crate) struct Declarations {
    /// The fields of each record of the reply, by the name of its type.
    pub replies: BTreeMap<&'static str, &'static [&'static str]>,
    /// The Lua constants of its enums, with their values.
    pub codes: Vec<(String, String)>,
}

/// The name of a script's file, and the script.
pub(crate) type Listed = (&'static str, fn() -> &'static Script);

const SUBJECTS: [&[Listed]; 17] = [
    crate::admin::scripts::ALL,
    crate::append::scripts::ALL,
    crate::audit::scripts::ALL,
    crate::connection::scripts::ALL,
    crate::encryption::scripts::ALL,
    crate::ephemeral::scripts::ALL,
    crate::identity::scripts::ALL,
    crate::journal::scripts::ALL,
    crate::lease::scripts::ALL,
    crate::maintenance::scripts::ALL,
    crate::membership::scripts::ALL,
    crate::migrate::scripts::ALL,
    crate::outbox::scripts::ALL,
    crate::queries::scripts::ALL,
    crate::replays::scripts::ALL,
    crate::scans::scripts::ALL,
    crate::spill::scripts::ALL,
];

/// All scripts as Redis gets them, each with the name of its file.
pub fn scripts() -> impl Iterator<Item = (&'static str, &'static Script)> {
    let all: BTreeMap<_, _> = SUBJECTS.concat().into_iter().collect();
    all.into_iter().map(|(name, script)| (name, script()))
}

/// Declares the scripts of a folder. Each has a struct with its arguments, the name of its file, and the type of its reply.
macro_rules! declare_scripts {
    ($($(#[$doc:meta])* $name:ident = $file:literal {
        $($(#[$field_doc:meta])* $field:ident: $type:ty,)*
    } -> $reply:ty;)+) => {
        $(
            $crate::scripts::arguments::arguments! {
                $(#[$doc])* struct $name { $($(#[$field_doc])* $field: $type,)* }
            }

            impl $crate::scripts::Call for $name {
                type Reply = $reply;
                const FIELDS: &'static [&'static str] = &[$(stringify!($field)),*];

                fn script() -> &'static $crate::scripts::Script {
                    static SCRIPT: std::sync::OnceLock<$crate::scripts::Script> = std::sync::OnceLock::new();
                    SCRIPT.get_or_init(|| $crate::scripts::Script::of::<Self>(include_str!(concat!($file, ".lua"))))
                }
            }
        )+

        pub(crate) const ALL: &[$crate::scripts::Listed] = &[$(($file, <$name as $crate::scripts::Call>::script)),+];
    };
}

pub(crate) use declare_scripts;

impl Script {
    /// Panics if the file and the declaration disagree, which a test rules out.
    pub(crate) fn of<C: Call>(file: &'static str) -> Self {
        let mut declarations = Declarations::default();
        let args = C::lua(&mut declarations);
        C::Reply::declare(&mut declarations);
        Self::new(file, &args, C::FIELDS, &declarations)
    }

    fn new(file: &'static str, args: &str, declared: &[&str], declarations: &Declarations) -> Self {
        let source = Source::new(file);
        let declared = BTreeSet::from_iter(declared.iter().copied());
        assert_eq!(source.fields_read_of("args"), declared, "a script reads the arguments that it declares");
        let mut context = Context::FIELDS.to_vec();
        context.retain(|field| source.fields_read_of("context").contains(field));
        let mut inputs = String::new();
        if !context.is_empty() {
            let fields: Vec<_> = context.iter().map(|field| format!("{field} = next_argument()")).collect();
            inputs += &format!("local context = {{{}}}\n", fields.join(", "));
        }
        if !declared.is_empty() {
            inputs += &format!("local args = {args}\n");
        }
        let text = source.text(&inputs, declarations);
        let hash = redis::Script::new(&text).get_hash().to_owned();
        Self { text, hash, keys: source.keys, context }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "a script reads the arguments that it declares")]
    fn a_misspelt_argument_is_found() {
        Script::new("return args.limt\n", "{limit = next_argument()}", &["limit"], &Declarations::default());
    }

    #[test]
    fn no_two_scripts_have_the_same_name() {
        assert_eq!(scripts().count(), SUBJECTS.concat().len());
    }
}
