//! A call of a Lua script.

use bytes::Bytes;
use recadero_core::store::Result;
use redis::{Cmd, ErrorKind, ServerErrorKind, Value};

use super::client::Connection;
use super::error::store_error;
use crate::scripts::Script;

/// A script with its keys and arguments.
#[derive(Debug)]
pub struct ScriptCall {
    pub script: &'static Script,
    pub keys: Vec<String>,
    pub arguments: Vec<Bytes>,
}

impl ScriptCall {
    /// Adds an argument.
    pub fn arg(&mut self, argument: impl Into<Bytes>) -> &mut Self {
        self.arguments.push(argument.into());
        self
    }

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

    fn command(&self, name: &str, script: &str) -> Cmd {
        /// Space for the name of the command, the hash of the script, and the number of keys.
        const OTHER_BYTES: usize = 64;
        let bytes = self.keys.iter().map(String::len).chain(self.arguments.iter().map(Bytes::len)).sum::<usize>();
        let mut command = Cmd::with_capacity(3 + self.keys.len() + self.arguments.len(), bytes + OTHER_BYTES);
        command.arg(name).arg(script).arg(self.keys.len()).arg(&self.keys);
        for argument in &self.arguments {
            command.arg(argument.as_ref());
        }
        command
    }
}
