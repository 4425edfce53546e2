//! Options and presets, on the machines and with the servers that operators have.

mod machines;
mod options;
mod preset;
mod servers;
