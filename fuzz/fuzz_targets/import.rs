//! Any bytes, as a history from outside.
#![no_main]

mod history;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    history::import(bytes);
});
