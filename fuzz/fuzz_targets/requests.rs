//! Any bytes, as the turns of a client and a server on one connection.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    squall_requests::exercise(bytes);
});
