//! Recognizes TLS by the first bytes of a segment, so that `lost-reply` loses replies and not handshakes.

/// How long the server goes on after its first segment was lost, in nanoseconds. That segment may be a session ticket, and an
/// immediate reset would keep the server from reading the request.
pub const GRACE: u64 = 100_000_000;

/// Whether a client sends this to set up or end TLS, also in the ways of PostgreSQL and MySQL.
pub fn is_handshake(bytes: &[u8]) -> bool {
    matches!(
        bytes,
        [0x14..=0x16, 0x03, 0..=4, ..] | [0, 0, 0, 8, 0x04, 0xd2, 0x16, ..] | [32, 0, 0, 1, ..]
        // TLS 1.3 encrypts `Finished` and alerts, which have these lengths.
        | [0x17, 0x03, 0x03, 0, 19 | 53 | 69, ..]
    )
}

/// Whether this is an encrypted record.
pub fn is_record(bytes: &[u8]) -> bool {
    matches!(bytes, [0x17, 0x03, 0..=4, ..])
}
