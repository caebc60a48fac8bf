//! Any bytes, as a CSV table.
#![no_main]

mod history;

const HEADERS: [&str; 2] = ["process,type,f,value,time\n", "process;f;key;input;output;outcome;start;end\n"];

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    history::import(bytes);
    // A damaged header hides the rows from the CSV reader, so they are also read under intact headers.
    let rows = bytes.splitn(2, |&byte| byte == b'\n').last().unwrap_or_default();
    for header in HEADERS {
        history::import(&[header.as_bytes(), rows].concat());
    }
});
