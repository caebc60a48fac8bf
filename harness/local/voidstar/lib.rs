//! squall's stand-in for `libvoidstar.so`, the library to which the Antithesis SDKs send assertions and coverage, and
//! from which they take random numbers. `build.rs` compiles `library.rs`; providers show the result to their nodes.

#[cfg(clippy)]
mod library;
#[cfg(clippy)]
mod stop_faults;

/// Where the SDKs look for the library.
pub const PATH: &str = "/usr/lib/libvoidstar.so";

/// The shared object. It is empty unless squall was built for the GNU C library; the SDKs then write to a file instead.
pub static LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/libvoidstar.so"));

/// The program in `ANTITHESIS_STOP_FAULTS`, which `build.rs` compiles from `stop_faults.rs`. It is empty where the library is.
pub static STOP_FAULTS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/stop-faults"));
