//! The server's own log: one line an event on standard error, `time node event key=value …`.

use std::fmt;
use std::io::Write as _;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::raft::NodeId;

/// Prints one line, stamped with this process's wall clock in UTC. A log that cannot be written is no
/// reason to stop.
pub fn line(node: NodeId, text: fmt::Arguments<'_>) {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let text = format!("{} {node} {text}\n", utc(since.as_secs(), since.subsec_micros()));
    let _ = std::io::stderr().write_all(text.as_bytes());
}

/// `2026-01-31T23:59:59.000001Z`.
fn utc(seconds: u64, micros: u32) -> String {
    // The format ends with the year 9999, and a clock may be set to any time.
    const LAST_SECOND: u64 = 253_402_300_799;
    humantime::format_rfc3339_micros(UNIX_EPOCH + Duration::new(seconds.min(LAST_SECOND), micros * 1000))
        .to_string()
}

#[cfg(test)]
mod tests {
    use super::utc;

    #[test]
    fn writes_dates_as_people_do() {
        assert_eq!(utc(0, 0), "1970-01-01T00:00:00.000000Z");
        assert_eq!(utc(951_782_400, 7), "2000-02-29T00:00:00.000007Z");
        assert_eq!(utc(1_798_761_599, 999_999), "2026-12-31T23:59:59.999999Z");
    }
}
