//! Any bytes, as the standard output of a client program.
#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    squall_targets::external::fuzz::answers(bytes);
});
