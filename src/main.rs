//! The `recadero` binary.

use std::process::ExitCode;

/// A delivery allocates about a hundred times, and often frees on another thread, which is slow in glibc's allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    recadero::cli::main()
}
