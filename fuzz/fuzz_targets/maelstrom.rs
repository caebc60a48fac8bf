//! Any bytes, as the standard output of a Maelstrom node.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    squall_maelstrom::net::fuzz::messages(bytes);
});
