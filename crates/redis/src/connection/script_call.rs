//! A call of a Lua script.

use std::marker::PhantomData;
use std::sync::atomic::{AtomicU64, Ordering};

use recadero_core::store::Result;
use redis::{Cmd, ErrorKind, ServerErrorKind, Value};

use super::client::Connection;
use super::error::store_error;
use super::server_time::{READ_TIME, ServerTime};
use crate::connection::reply::array_of;
use crate::scripts::arguments::{Context, Inputs};
use crate::scripts::replies::Reply;
use crate::scripts::{Call, Script};

/// A script with its keys and arguments. `R` is its reply.
pub struct ScriptCall<R> {
    pub(super) raw: RawCall,
    reply: PhantomData<fn() -> R>,
}

/// The part of a call that does not depend on its types.
pub(super) struct RawCall {
    script: &'static Script,
    inputs: Inputs,
}

impl<R: Reply> ScriptCall<R> {
    /// A call of a script that has no policy and no frame, at the server's time.
    pub fn new<C: Call<Reply = R>>(arguments: &C) -> Self {
        Self::with(Context::default(), Vec::new(), arguments)
    }

    /// `keys` are those of the frame.
    pub fn with<C: Call<Reply = R>>(context: Context, keys: Vec<String>, arguments: &C) -> Self {
        let script = C::script();
        let mut inputs = Inputs { keys, arguments: context.into_values(&script.context) };
        arguments.write(&mut inputs);
        Self { raw: RawCall { script, inputs }, reply: PhantomData }
    }

    pub async fn run(&self, connection: &mut Connection) -> Result<R> {
        R::read(self.raw.run(connection).await?)
    }
}

impl RawCall {
    /// Runs the script. Its text is only sent if the server does not know its hash.
    pub async fn run(&self, connection: &mut Connection) -> Result<Value> {
        let by_hash = self.command("EVALSHA", &self.script.hash);
        match connection.send(&by_hash).await {
            Err(error) if error.kind() == ErrorKind::Server(ServerErrorKind::NoScript) => {
                connection.send(&self.command("EVAL", &self.script.text)).await.map_err(store_error)
            }
            result => result.map_err(store_error),
        }
    }

    /// Also adds the time that the server takes to a meter.
    pub async fn run_metered(&self, connection: &mut Connection, meter: &AtomicU64) -> Result<Value> {
        let mut time = redis::cmd("EVAL");
        time.arg(READ_TIME).arg(1).arg(self.inputs.keys.first());
        let mut commands = redis::pipe();
        commands.add_command(time.clone()).add_command(self.command("EVALSHA", &self.script.hash)).add_command(time);
        match connection.send_all(&commands).await {
            Err(error) if error.kind() == ErrorKind::Server(ServerErrorKind::NoScript) => self.run(connection).await,
            replies => {
                let [before, reply, after] = array_of(Value::Array(replies.map_err(store_error)?))?;
                meter.fetch_add(ServerTime::read(after)?.used_us_since(ServerTime::read(before)?), Ordering::Relaxed);
                Ok(reply)
            }
        }
    }

    fn command(&self, name: &str, script: &str) -> Cmd {
        /// Space for the name of the command, the hash of the script, and the number of keys.
        const OTHER_BYTES: usize = 64;
        let Inputs { keys, arguments } = &self.inputs;
        let bytes = keys.iter().map(String::len).chain(arguments.iter().map(bytes::Bytes::len)).sum::<usize>();
        let mut command = Cmd::with_capacity(3 + keys.len() + arguments.len(), bytes + OTHER_BYTES);
        command.arg(name).arg(script).arg(keys.len()).arg(keys);
        for argument in arguments {
            command.arg(argument.as_ref());
        }
        command
    }
}
